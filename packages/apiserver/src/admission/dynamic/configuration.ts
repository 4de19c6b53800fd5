/** The fields of the admissionregistration.k8s.io/v1 kinds that admission reads, after defaulting and validation. */
import type { KubeObject, LabelSelectorSpec } from "@meridian/kube";
import type { WebhookClientConfig } from "../webhook-client.ts";

export const configurationGroup = "admissionregistration.k8s.io";

export interface Rule {
  readonly operations: readonly string[];
  readonly apiGroups: readonly string[];
  readonly apiVersions: readonly string[];
  readonly resources: readonly string[];
  readonly resourceNames?: readonly string[];
  readonly scope: "*" | "Cluster" | "Namespaced";
}

export interface MatchResources {
  readonly resourceRules?: readonly Rule[];
  readonly excludeResourceRules?: readonly Rule[];
  readonly matchPolicy?: "Exact" | "Equivalent";
  readonly namespaceSelector?: LabelSelectorSpec;
  readonly objectSelector?: LabelSelectorSpec;
}

export interface NamedExpression {
  readonly name: string;
  readonly expression: string;
}

export interface Webhook extends MatchResources {
  readonly name: string;
  readonly clientConfig: WebhookClientConfig;
  readonly rules?: readonly Rule[];
  readonly matchConditions?: readonly NamedExpression[];
  readonly failurePolicy: "Fail" | "Ignore";
  readonly timeoutSeconds: number;
  readonly admissionReviewVersions: readonly string[];
  readonly reinvocationPolicy?: "Never" | "IfNeeded";
}

export interface WebhookConfiguration extends KubeObject {
  readonly webhooks?: readonly Webhook[];
}

/** A ValidatingAdmissionPolicy or MutatingAdmissionPolicy. */
export interface Policy extends KubeObject {
  readonly spec: {
    readonly paramKind?: { readonly apiVersion: string; readonly kind: string };
    readonly matchConstraints: MatchResources;
    readonly matchConditions?: readonly NamedExpression[];
    readonly variables?: readonly NamedExpression[];
    readonly failurePolicy: "Fail" | "Ignore";
    readonly validations?: readonly Validation[];
    readonly auditAnnotations?: readonly { readonly key: string; readonly valueExpression: string }[];
    readonly mutations?: readonly Mutation[];
    readonly reinvocationPolicy?: "Never" | "IfNeeded";
  };
}

export interface Validation {
  readonly expression: string;
  readonly message?: string;
  readonly messageExpression?: string;
  readonly reason?: "Unauthorized" | "Forbidden" | "Invalid" | "RequestEntityTooLarge";
}

export type Mutation =
  | { readonly patchType: "ApplyConfiguration"; readonly applyConfiguration: { readonly expression: string } }
  | { readonly patchType: "JSONPatch"; readonly jsonPatch: { readonly expression: string } };

export interface PolicyBinding extends KubeObject {
  readonly spec: {
    readonly policyName: string;
    readonly paramRef?: {
      readonly name?: string;
      readonly namespace?: string;
      readonly selector?: LabelSelectorSpec;
      readonly parameterNotFoundAction: "Allow" | "Deny";
    };
    readonly matchResources?: MatchResources;
    readonly validationActions?: readonly ("Deny" | "Warn" | "Audit")[];
  };
}
