import type { PeerView } from "../decide/peer-view.ts";
import { reportSize, truncateReport, type TruncateOptions } from "../protocol/truncate-report.ts";
import type { AddressLimit } from "../resources/address-limit.ts";

export interface LimitedView {
  readonly view: PeerView;
  /** A transferred view's data before truncation, for when the limit rises. The transferred zone holds it anyway. */
  readonly received?: Pick<PeerView, "targets" | "reportText"> | undefined;
}

type FleetFacts = Pick<TruncateOptions, "geoTags" | "cipher">;

/** Applies an `AddressLimit` to the targets and reports of peer views. */
export class ViewLimit {
  readonly #limit: AddressLimit;
  readonly #fleet: () => FleetFacts;
  /** The views of both families have the same report, and share the result. */
  #last: { readonly inputs: readonly unknown[]; readonly result: string } | undefined;

  constructor(limit: AddressLimit, fleet: () => FleetFacts) {
    this.#limit = limit;
    this.#fleet = fleet;
  }

  /** Adds or removes copies of a view, with its full size. */
  count(
    { targets, truncatedFrom, reportText = "", reportTruncatedFrom }: PeerView,
    copies: number,
    change: 1 | -1,
  ): void {
    this.#limit.count(truncatedFrom ?? targets.length, change * copies);
    // The report is shared between copies, and between the views of both families.
    this.#limit.count(reportSize(reportTruncatedFrom ?? reportText.length), change / 2);
  }

  /** See `AddressLimit.update`. */
  update(): boolean {
    return this.#limit.update();
  }

  /** Returns the same entry if the limit does not change it. A polled view regains addresses only with its next answer. */
  apply<T extends LimitedView>(entry: T): T {
    const received = entry.received ?? entry.view;
    const targets = this.#limit.truncate(received.targets);
    const reportText = received.reportText && this.#truncateReport(received.reportText);
    if (targets.length === entry.view.targets.length && reportText === entry.view.reportText) return entry;
    const {
      truncatedFrom = received.targets.length,
      reportTruncatedFrom = received.reportText?.length ?? 0,
      ...rest
    } = entry.view;
    const view: PeerView = {
      ...rest,
      targets,
      ...(targets.length < truncatedFrom && { truncatedFrom }),
      ...(reportText !== undefined && { reportText }),
      ...((reportText?.length ?? 0) < reportTruncatedFrom && { reportTruncatedFrom }),
    };
    return { ...entry, view, received: view.hasGslb === undefined ? undefined : received };
  }

  #truncateReport(text: string): string {
    const limit = this.#limit.value;
    if (reportSize(text.length) <= limit) return text;
    const fleet = this.#fleet();
    const inputs = [text, limit, fleet.cipher, fleet.geoTags.join()];
    if (this.#last?.inputs.every((each, at) => each === inputs[at]) !== true) {
      const shorter = truncateReport(text, {
        ...fleet,
        truncate: (list) => this.#limit.truncate(list),
      });
      this.#last = { inputs, result: shorter.length < text.length ? shorter : text };
    }
    return this.#last.result;
  }
}
