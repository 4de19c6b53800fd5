import { readdir } from "node:fs/promises";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { installed, output } from "../../test/support/command.ts";

const module = path.resolve(path.dirname(fileURLToPath(import.meta.url)), "../../../e2e/peers/definitions");

/** Paths of third-party CRD files, as their projects publish them. */
export interface PublishedDefinitions {
  /** The Gateway API's experimental channel, which serves every version of every route. */
  readonly gatewayApi: readonly string[];
  readonly istio: string;
  readonly traefik: string;
  readonly contour: string;
  readonly openShift: string;
}

/**
 * Why the CRDs cannot be fetched, or `undefined` if they can. In CI, a missing Go toolchain is a failure, not a skip.
 */
export async function definitionsAbsence(): Promise<string | undefined> {
  if (process.env["CI"] === "true" || (await installed("go"))) return undefined;
  return "needs Go to fetch third-party CRDs";
}

/** Downloads the Go modules that contain the CRDs, at the versions in `e2e/peers/definitions`. Go caches them. */
export async function publishedDefinitions(): Promise<PublishedDefinitions> {
  const modules = [
    "sigs.k8s.io/gateway-api",
    "istio.io/api",
    "github.com/traefik/traefik/v3",
    "github.com/projectcontour/contour",
    "github.com/openshift/api",
  ];
  const [gatewayApi, istio, traefik, contour, openShift] = await Promise.all(modules.map(folderOf));
  const channel = path.join(gatewayApi!, "config/crd/experimental");
  const names = (await readdir(channel)).filter((name) =>
    /^gateway\.networking\.k8s\.io_[a-z]+\.yaml$/.test(name),
  );
  return {
    gatewayApi: names.toSorted().map((name) => path.join(channel, name)),
    istio: path.join(istio!, "kubernetes/customresourcedefinitions.gen.yaml"),
    traefik: path.join(
      traefik!,
      "docs/content/reference/dynamic-configuration/kubernetes-crd-definition-v1.yml",
    ),
    contour: path.join(contour!, "examples/contour/01-crds.yaml"),
    openShift: path.join(openShift!, "route/v1/zz_generated.crd-manifests/routes.crd.yaml"),
  };
}

async function folderOf(name: string): Promise<string> {
  const text = await output("go", ["mod", "download", "-json", name], { cwd: module, timeoutMs: 300_000 });
  return (JSON.parse(text) as { readonly Dir: string }).Dir;
}
