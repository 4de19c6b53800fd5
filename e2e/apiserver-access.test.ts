import assert from "node:assert/strict";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { chartFolder, helmAbsence } from "./harness/chart.ts";
import { output, run } from "../test/support/command.ts";
import { eventually } from "../test/support/eventually.ts";
import { type MeridianApiserver, startMeridianApiserver } from "../test/support/meridian-apiserver.ts";
import { realControlPlaneAbsence, startRealControlPlane } from "../test/support/real-control-plane.ts";
import type { RealControlPlane } from "../test/support/real-control-plane.ts";

// RBAC and ServiceAccounts as kubectl and helm see them, compared with kube-apiserver.

const bot = "system:serviceaccount:default:bot";

const setUp = `
create serviceaccount bot
create role reader --verb=get,list --resource=pods,pods/status
create role named --verb=* --resource=configmaps --resource-name=mine
create role granter --verb=create --resource=roles,rolebindings
create clusterrole scaler --verb=get --resource=*/scale --non-resource-url=/logs/*
create rolebinding reader --role=reader --user=ada --serviceaccount=default:bot
create rolebinding named --role=named --group=team
create rolebinding granter --role=granter --user=ada
create rolebinding dangling --clusterrole=absent --user=bob
create clusterrolebinding scaler --clusterrole=scaler --user=ada`;

/** Each must print the same on both servers. TOKEN is a new token of the ServiceAccount. */
const comparisons = `
--as=ada get pods
--as=ada get pods -A
--as=ada get namespace default
--as=ada get --raw /metrics
--as=bob get pods
--as=ada auth can-i --list
--as=ada auth can-i get /logs/a
--as=ada --as-group=team get configmap other
--as=ada --as-group=team get configmaps --field-selector=metadata.name=mine
--as=ada --as-group=team get configmaps --field-selector=metadata.name=other
--as=ada create role wider --verb=get,watch,delete --resource=pods,secrets
--as=ada create rolebinding wider --role=named --user=ada
--as=ada create rolebinding absent --role=absent --user=ada
--as=ada create rolebinding equal --role=reader --user=bob
--as=${bot} --as-uid=1 --as-user-extra=example.com/a=b auth whoami
--as=system:anonymous get --raw /api
--token=TOKEN auth whoami
--token=TOKEN get secrets
--token=TOKEN --as=ada get pods
--token=TOKEN --as=${bot} get pods
create token bot --duration=1m
create token absent
create token bot --bound-object-kind=Pod --bound-object-name=absent`;

const skip = (await realControlPlaneAbsence()) ?? (await helmAbsence()) ?? false;

describe("access control", { skip }, () => {
  let plane: RealControlPlane;
  let meridian: MeridianApiserver;
  let kubeconfigs: readonly string[];

  const envFor = (kubeconfig: string) => ({
    PATH: process.env["PATH"],
    HOME: plane.folder,
    KUBECONFIG: kubeconfig,
  });
  const ours = (command: string, ...args: string[]) =>
    output(command, args, { env: envFor(meridian.kubeconfigFile) });

  /** Runs kubectl against both servers and asserts that they print the same, apart from UIDs. */
  async function compare(
    line: string,
    stdin?: object,
    view = (text: string): unknown => text,
  ): Promise<void> {
    const [expected, actual] = await Promise.all(
      kubeconfigs.map(async (kubeconfig) => {
        const env = envFor(kubeconfig);
        const token = line.includes("TOKEN")
          ? await output("kubectl", ["create", "token", "bot"], { env })
          : "";
        const args = line.replace("TOKEN", token.trim()).split(" ");
        const { stdout, stderr } = await run("kubectl", args, { env, stdin: JSON.stringify(stdin) });
        return view((stdout + stderr).replaceAll(/[0-9a-f-]{36}/g, "UID"));
      }),
    );
    assert.deepEqual(actual, expected);
  }

  before(async () => {
    const apiserverArgs = ["--feature-gates=ConstrainedImpersonation=false"];
    plane = await startRealControlPlane({ apiserverArgs });
    meridian = await startMeridianApiserver();
    kubeconfigs = [await plane.kubeconfigFile("admin", { by: "token" }), meridian.kubeconfigFile];
  });
  after(async () => {
    await plane?.[Symbol.asyncDispose]();
    await meridian?.[Symbol.asyncDispose]();
  });

  test("the default roles and bindings are kube-apiserver's", async () => {
    type Item = { metadata: Record<string, unknown>; rules?: unknown; aggregationRule?: unknown };
    await compare("get clusterroles,clusterrolebindings,roles,rolebindings -A -o json", undefined, (text) =>
      (JSON.parse(text) as { items: Item[] }).items
        .filter(({ metadata }) => metadata["name"] !== "meridian:history")
        .map(({ metadata: { name, namespace, labels, annotations }, ...item }) => ({
          ...item,
          metadata: { name, namespace, labels, annotations },
          // kube-apiserver leaves aggregation to kube-controller-manager.
          rules: item.aggregationRule === undefined ? item.rules : [],
        })),
    );
  });

  test("decisions and messages are kube-apiserver's", async (t) => {
    for (const line of setUp.trim().split("\n")) await compare(line);
    await eventually("kube-apiserver has seen the bindings", () =>
      compare("--as=ada auth can-i get /logs/a"),
    );
    for (const line of comparisons.trim().split("\n")) await t.test(line, () => compare(line));
  });

  test("reviews are kube-apiserver's", async (t) => {
    const resourceAttributes = { verb: "get", resource: "pods", namespace: "default" };
    const access = "authorization.k8s.io/v1";
    const reviews = [
      [access, "SubjectAccessReview", { user: bot, resourceAttributes }],
      [
        access,
        "SubjectAccessReview",
        { user: "ada", nonResourceAttributes: { verb: "get", path: "/logs/" } },
      ],
      [access, "SubjectAccessReview", {}],
      [`${access}/namespaces/default`, "LocalSubjectAccessReview", { user: "cy", resourceAttributes }],
      [`${access}/namespaces/other`, "LocalSubjectAccessReview", { user: "cy", resourceAttributes }],
      ["authentication.k8s.io/v1", "TokenReview", { token: "unknown" }],
    ] as const;
    // kube-apiserver omits the kind in front of "is invalid".
    for (const [prefix, kind, spec] of reviews) {
      await t.test(`${prefix} ${kind} ${JSON.stringify(spec)}`, () =>
        compare(`create --raw /apis/${prefix}/${kind.toLowerCase()}s -f -`, { spec }, (text) =>
          text.startsWith("{")
            ? (JSON.parse(text) as { status: unknown }).status
            : (text.split("is invalid:")[1] ?? text),
        ),
      );
    }
  });

  test("helm installs the chart, whose ServiceAccount gets the chart's permissions", async () => {
    await ours("helm", "install", "meridian", chartFolder, "--namespace=k8gb", "--create-namespace");
    const token = `--token=${(await ours("kubectl", "-n", "k8gb", "create", "token", "meridian")).trim()}`;
    await ours("kubectl", token, "get", "gslbs.k8gb.io", "-A");
    await assert.rejects(ours("kubectl", token, "get", "secrets", "-A"), /Forbidden/);
  });

  test("helm installs, upgrades and uninstalls a new chart with autoscaling", async () => {
    const chart = path.join(meridian.folder, "stock");
    await ours("helm", "create", chart);
    await ours("helm", "install", "stock", chart, "--set=autoscaling.enabled=true");
    await ours("helm", "upgrade", "stock", chart, "--reuse-values", "--set=autoscaling.maxReplicas=7");
    assert.equal(await ours("kubectl", "get", "hpa/stock", "-o=jsonpath={.spec.maxReplicas}"), "7");
    await ours("helm", "uninstall", "stock");
  });
});
