/** Settings that control how DNSEndpoint records are answered. */
export interface AnswerModes {
  /** `choice`: an answer holds one weighted group. `order`: it holds all, shuffled by weight, as in k8gb. */
  readonly weights: "choice" | "order";
  /** `records`: each TXT target is a record. `strings`: all targets form one record, as in k8gb. */
  readonly txtTargets: "records" | "strings";
  /** The TTL in seconds of a record whose TTL is unset or 0. k8gb uses 60, regardless of its `ttl` option. */
  readonly recordTtl: number;
}

export const defaultAnswerModes: AnswerModes = { weights: "choice", txtTargets: "records", recordTtl: 60 };
