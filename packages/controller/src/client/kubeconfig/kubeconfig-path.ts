/** A file's directory without a trailing slash, or "" for a bare file name. */
export function folderOf(path: string): string {
  const end = Math.max(path.lastIndexOf("/"), path.lastIndexOf("\\"));
  return end < 0 ? "" : end === 0 ? "/" : path.slice(0, end);
}

/** Resolves a path against the kubeconfig's directory. */
export function resolvePath(folder: string | undefined, path: string): string {
  if (folder === undefined || folder === "" || /^([/\\]|[A-Za-z]:[/\\])/.test(path)) return path;
  return `${folder.replace(/[/\\]$/, "")}/${path}`;
}
