/**
 * Where we differ from kube-apiserver on purpose. Each pattern is matched against a line of the test's report, which has
 * the form `Kind/name: request: difference`. docs/libraries/api-server.md summarizes the list.
 */
export const knownDifferences: readonly RegExp[] = [];
