import { oneAtATime } from "../tasks/one-at-a-time.ts";
import { orderedServers, relayOf } from "./peer-session-state.ts";
import { isReachable } from "./reachability.ts";
import type { SessionContext } from "./session-context.ts";
import type { ViewCheck } from "./view-check.ts";
import type { SerialQuery } from "./view-transfer-client.ts";

const notAuthenticated: ViewCheck = {
  kind: "unreachable",
  verdict: "not authenticated with the TSIG key meridian-peers, and MERIDIAN_PEER_AUTH=required",
};

const diedDuringCheck: ViewCheck = { kind: "unreachable", verdict: "no response to heartbeats" };

/** Checks the serial of a peer's view, one check at a time, and enforces `MERIDIAN_PEER_AUTH`. */
export class SerialChecker {
  readonly #context: SessionContext;
  #isChecking = false;

  constructor(context: SessionContext) {
    this.#context = context;
  }

  /** Whether this cluster has a TSIG key and a transfer client. */
  get canTransfer(): boolean {
    const { transfer, options } = this.#context;
    return transfer.key !== undefined && options.transfers !== undefined;
  }

  get requiresAuthentication(): boolean {
    return this.#context.options.requiresAuthentication === true && this.canTransfer;
  }

  /** Whether the peer is known or required to share the key. Unlike `ViewTransfer.sharedKey`, this survives a timeout. */
  get isKeyed(): boolean {
    const { isAuthenticated, view } = this.#context.transfer;
    return isAuthenticated || view.serial !== undefined || this.requiresAuthentication;
  }

  /** No host may be queried while this is true, which includes the retry of a serial check that timed out. */
  get isAwaitingAuthentication(): boolean {
    return this.requiresAuthentication && !this.#context.transfer.isAuthenticated;
  }

  get isChecking(): boolean {
    return this.#isChecking;
  }

  /** While the link is cut, one serial check is repeated until it heals. Further checks would pile up behind it. */
  get isBlocked(): boolean {
    const { state, isUnresponsive } = this.#context;
    return this.#isChecking && relayOf(state()) !== undefined && isUnresponsive();
  }

  /** Checks the serial, transfers the view if it is newer, and dispatches the result. */
  readonly check: () => Promise<ViewCheck> = oneAtATime(() => {
    this.#isChecking = true;
    return this.#checkNow().finally(() => (this.#isChecking = false));
  });

  checkInBackground(): void {
    this.#context.tasks.start("peer check", async () => {
      await this.check();
    });
  }

  /** Only queries the serial, without TSIG. The session's state does not change. */
  checkUnsigned(): Promise<ViewCheck> {
    return this.#context.transfer.checkUnsigned(this.#query());
  }

  async #checkNow(): Promise<ViewCheck> {
    const { runtime, options, transfer, recorder, state, dispatch, heartbeat } = this.#context;
    const order = recorder.nextOrder();
    const { view, isAuthenticated: wasAuthenticated } = transfer;
    let check = await transfer.check(this.#query());
    // Retry once, so that a few lost packets do not make a reachable peer unreachable.
    if (check.kind === "unreachable" && isReachable(state().reachability))
      check = await transfer.check(this.#query());
    const isViewDropped = transfer.view !== view;
    if (check.kind === "not transferable") {
      if (!check.isAuthenticated && this.requiresAuthentication) check = notAuthenticated;
      // The check waited for a signed response, and its unsigned one predates the verdict.
      else if (heartbeat()?.status === "dead" && !isViewDropped) check = diedDuringCheck;
    }
    const atMs = runtime.clock.monotonicMs();
    if (check.kind !== "transferred" || heartbeat()?.status !== "dead")
      dispatch({ seen: "serial check", check, canTransfer: this.canTransfer, isViewDropped, order, atMs });
    // The peer died while its transfer was being applied.
    else if (check.change !== undefined)
      dispatch({ seen: "view change", change: check.change, source: check.verdict });
    if (transfer.isAuthenticated && !wasAuthenticated) options.onEvent?.("authenticated");
    return check;
  }

  #query(): SerialQuery {
    const { state, tasks } = this.#context;
    return { servers: orderedServers(state()), signal: tasks.signal };
  }
}
