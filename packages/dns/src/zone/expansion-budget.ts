const generatedNamesMax = 262_144;
const expandedMebibytesMax = 16;
const includesMax = 1_000;
const includeDepthMax = 10;

interface IncludedFile {
  readonly id: string;
  readonly size: number;
}

/**
 * Limits what the directives of one zone may expand to, so that a small file cannot take much time or memory. A
 * directive is charged before it is expanded. The methods return the limit that is exceeded, if any.
 */
export class ExpansionBudget {
  readonly #includedIds = new Set<string>();
  #includes = 0;
  #names = 0;
  #bytes = 0;
  #bitmapBytes = 0;

  generate({ names, bytes }: { readonly names: number; readonly bytes: number }): string | undefined {
    this.#names += names;
    if (this.#names <= generatedNamesMax) return this.#chargeBytes(bytes);
    return `the zone would have ${this.#names} generated records and names, over the limit of ${generatedNamesMax}; narrow the range, or write the records out`;
  }

  /** @param stack the files that are being read */
  include({ id, size }: IncludedFile, stack: readonly IncludedFile[]): string | undefined {
    if (stack.some((file) => file.id === id)) return "the file includes itself; remove this line";
    if (stack.length > includeDepthMax)
      return `files are nested deeper than the limit of ${includeDepthMax}; include this one from the zone file`;
    if (++this.#includes > includesMax)
      return `the zone is over the limit of ${includesMax} $INCLUDE directives; merge some files`;
    // The first inclusion costs no more than writing the records in the zone file.
    if (this.#includedIds.has(id)) return this.#chargeBytes(size);
    this.#includedIds.add(id);
    return undefined;
  }

  /** Charges the RDATA of a WKS or NXT record, in which one port or type number can expand to an 8 KiB bitmap. */
  bitmap(bytes: number): string | undefined {
    this.#bitmapBytes += bytes;
    if (this.#bitmapBytes <= expandedMebibytesMax * 2 ** 20) return undefined;
    return `WKS and NXT records exceed the limit of ${expandedMebibytesMax} MiB of RDATA; remove some of them`;
  }

  #chargeBytes(bytes: number): string | undefined {
    this.#bytes += bytes;
    if (this.#bytes <= expandedMebibytesMax * 2 ** 20) return undefined;
    return `generated records and repeatedly included files exceed the limit of ${expandedMebibytesMax} MiB; write the records out`;
  }
}
