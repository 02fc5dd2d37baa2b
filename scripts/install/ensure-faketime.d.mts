/** Finds or installs libfaketime: its path, or the reason why there is none. With GRAFT_REQUIRE_TOOLS, it throws that reason. */
export function ensureFaketime(options?: {
  readonly log?: (line: string) => void;
}): { readonly library: string } | { readonly missing: string };
