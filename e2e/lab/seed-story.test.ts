import assert from "node:assert/strict";
import { before, describe, test } from "node:test";
import { browserAbsence } from "../harness/browser.ts";
import { eventually } from "../../test/support/eventually.ts";
import { reads } from "../harness/visit.ts";
import { labInBrowser } from "./lab-in-browser.ts";
import { LabVisit, counter, counts } from "./lab-visit.ts";

// Walks through informer behaviour with the page's buttons, and checks the page's text in each language.

const english = {
  language: "en-GB",
  version: (version: number) => `version ${version}`,
  watchOpen: "watch open",
  watchCut: "watch cut",
  fresh: "Up to date",
  stale: "Stale",
  behind: (versions: number) => `${versions} versions behind`,
  lag: /last confirmed (\d+) s ago/,
  gone: "deleted on server",
  missing: "not cached yet",
  older: "outdated",
  differencesWillDo: "the watch can resume",
  willReadAll: "the informer must relist",
  fullReads: "lists",
  resyncs: "relists",
  watches: "watches",
  expired: "410 Gone",
  create: "Create a Pod",
  change: (name: string) => `Update ${name}`,
  delete: (name: string) => `Delete ${name}`,
  cut: "Cut the watch: copy-1",
  connect: "Reconnect: copy-1",
  read: "Read 100 times: copy-1",
  readResult: "100 reads of 3 Pods. Server: lists 1 → 1, watches 1 → 1.",
  send: (name: string) => `Update ${name} from copy-1`,
  start: "Start: Controller",
  stop: "Stop: Controller",
  lose: "Drop: copy-1",
  double: "Duplicate: copy-1",
  delay: "Delay 5 s: copy-1",
  takeOut: "Drop silently: copy-1",
  compact: "Compact the history",
  differs: "differs from the server",
  cannotKnow: "An event was dropped silently",
  logged: {
    began: "The lab created web-2: version 2.",
    first: "copy-1 listed 2 Pods at version 2 and opened a watch from there.",
    cut: "The watch for copy-1 was cut at version 3.",
    caughtUp: "copy-1 resumed its watch and caught up: 4 changes, from version 3 to 7. No relist was needed.",
    tooOld: "copy-1 tried to watch from version 7, but the history is compacted up to version 8: 410 Gone.",
    everything: "copy-1 relisted 3 Pods at version 12",
    refused: /web-2 was sent from copy-1, based on version 12.*The Pod is now at version 13.*409 Conflict/,
    acted: "The controller counted 2 Pods in copy-1, wanted 3 and created",
    lost: "was dropped and the connection to copy-1 broke",
    doubled: "reached copy-1 twice",
    delivered: "reached copy-1, 5 s late",
    takenOut: "was dropped silently on its way to copy-1. Neither side can detect this.",
    compacted: /The history was compacted up to version \d+/,
  },
  believes:
    /It counts 3 Pods in copy-1 .* wants 3, so it does nothing.*1 version behind: the server has 2 Pods\./,
  byController: "controller",
} as const;

/** The same in Japanese. */
const japanese: Phrases = {
  language: "ja-JP",
  version: (version) => `版 ${version}`,
  watchOpen: "watch は開いている",
  watchCut: "watch は切れている",
  fresh: "真実と同じ",
  stale: "古い",
  behind: (versions) => `${versions} 版遅れ`,
  lag: /最後の確認は (\d+)\s秒前/,
  gone: "もう無い",
  missing: "まだ来ていない",
  older: "前の姿",
  differencesWillDo: "差分で追いつけます",
  willReadAll: "全件の読み直しになります",
  fullReads: "全件読み込み",
  resyncs: "再同期",
  watches: "watch",
  expired: "「古すぎる」",
  create: "Pod を作る",
  change: (name) => `${name} を変える`,
  delete: (name) => `${name} を消す`,
  cut: "copy-1：watch を切る",
  connect: "copy-1：つなぎ直す",
  read: "copy-1：100 回読む",
  readResult: "3 個を 100 回読みました。サーバー：全件読み込み 1 → 1、watch 1 → 1。",
  send: (name) => `copy-1 が知る ${name} をもとに変える`,
  start: "小さなコントローラー：動かす",
  stop: "小さなコントローラー：止める",
  lose: "copy-1：失わせる",
  double: "copy-1：二度届ける",
  delay: "copy-1：5 秒遅らせる",
  takeOut: "copy-1：抜き取る",
  compact: "履歴を捨てる",
  differs: "真実と食い違う",
  cannotKnow: "途中でイベントが抜き取られました",
  logged: {
    began: "実験室が web-2 を作りました（版 2）。",
    first: "copy-1 は最初の一度だけ全件（版 2 の 2 個）を読み、そこから watch を始めました。",
    cut: "copy-1 の watch を切りました（版 3）。",
    caughtUp: "copy-1 は差分だけで追いつきました（4 件、版 3 から 7 へ）。全件は読んでいません。",
    tooOld: "copy-1 は版 7 より後を求めましたが、履歴は版 8 より後しか残っていません：410 Gone。",
    everything: "copy-1 は差分では追いつけないので、全件（版 12 の 3 個）を読み直しました。",
    refused: /copy-1 が知る web-2（版 12）.*Pod はすでに版 13 .*409 Conflict/,
    acted: "小さなコントローラーは copy-1 で 2 個と数え、3 個にするため",
    lost: "が接続ごと失われました",
    doubled: "が二度届きました",
    delivered: "が 5 秒遅れて届きました",
    takenOut: "が抜き取られました。どちらの側も気づけません。",
    compacted: /版 \d+ までの履歴を捨てました/,
  },
  believes:
    /copy-1（版 \d+）で 3 個と数え、保つ数は 3 個なので、何もしません.*1 版遅れています。本当は 2 個です。/,
  byController: "小さなコントローラー",
};

type Widened<T> = T extends RegExp
  ? RegExp
  : T extends string
    ? string
    : T extends (...args: infer A) => string
      ? (...args: A) => string
      : { readonly [K in keyof T]: Widened<T[K]> };
type Phrases = Omit<Widened<typeof english>, "language"> & { readonly language: "en-GB" | "ja-JP" };

const absence = await browserAbsence();

for (const phrases of [english, japanese] as readonly Phrases[]) {
  describe(`informer behaviour, in ${phrases.language}`, { skip: absence ?? false }, () => {
    const here = labInBrowser();
    let visit: LabVisit;
    const { logged } = phrases;
    /** Reads the Pod names from the page, because the controller may pick a new name for a replacement. */
    const podNames = async (): Promise<string[]> => visit.truth.locator(".pods .pod-name").allInnerTexts();

    before(async () => {
      visit = await LabVisit.open(here.browser, here.lab.url, { language: phrases.language });
    });

    test("an informer lists once and then watches for changes", async () => {
      await reads(visit.log, logged.began);
      await reads(visit.log, logged.first);
      await reads(visit.copy(), phrases.watchOpen);
      await visit.press(phrases.create);
      await reads(visit.truth, phrases.version(3));
      await reads(visit.copy(), phrases.version(3));
      await reads(visit.copy(), "web-3");
      await reads(visit.copy(), phrases.fresh);
      assert.equal(await counter(visit.truth, phrases.fullReads), 1);
    });

    test("100 cache reads send no request to the server", async () => {
      await visit.press(phrases.read);
      await reads(visit.copy(), phrases.readResult);
      assert.equal(await counter(visit.truth, phrases.fullReads), 1);
      assert.equal(await counter(visit.truth, phrases.watches), 1);
    });

    test("a disconnected cache keeps deleted Pods and lacks new ones", async () => {
      await visit.press(phrases.cut);
      await reads(visit.copy(), phrases.watchCut);
      await reads(visit.log, logged.cut);
      await visit.press(phrases.delete("web-1"));
      await visit.press(phrases.create);
      await reads(visit.truth, phrases.version(5));
      await reads(visit.copy(), phrases.stale);
      await reads(visit.copy(), phrases.behind(2));
      await reads(visit.copy(), phrases.version(3));
      await reads(visit.copy().getByRole("listitem").filter({ hasText: "web-1" }), phrases.gone);
      await reads(visit.copy().getByRole("listitem").filter({ hasText: "web-4" }), phrases.missing);
      await reads(visit.copy(), phrases.differencesWillDo);
      const lag = async (): Promise<number> =>
        Number(phrases.lag.exec(await visit.copy().innerText())?.[1] ?? Number.NaN);
      const early = await lag();
      await eventually("the lag grows", async () => assert.ok((await lag()) > early));
    });

    test("after reconnecting, the watch resumes and reaches the latest state without a relist", async () => {
      await visit.press(phrases.change("web-2"));
      await reads(visit.truth, phrases.version(6));
      await visit.press(phrases.change("web-2"));
      await reads(visit.copy().getByRole("listitem").filter({ hasText: "web-2" }), phrases.older);
      await visit.press(phrases.connect);
      await reads(visit.copy(), phrases.fresh);
      await reads(visit.copy(), phrases.version(7));
      await reads(visit.copy().getByRole("listitem").filter({ hasText: "web-2" }), "web:3");
      await reads(visit.log, logged.caughtUp);
      await counts(visit.copy(), phrases.fullReads, 1);
      await counts(visit.copy(), phrases.resyncs, 0);
      await counts(visit.copy(), phrases.watches, 2);
    });

    test("the informer relists after more writes than the history holds", async () => {
      await visit.press(phrases.cut);
      await reads(visit.copy(), phrases.watchCut);
      for (let version = 8; version <= 12; version++) {
        await visit.press(phrases.change("web-2"));
        await reads(visit.truth, phrases.version(version));
      }
      await reads(visit.copy(), phrases.willReadAll);
      await visit.press(phrases.connect);
      await reads(visit.copy(), phrases.fresh);
      await reads(visit.log, logged.tooOld);
      await reads(visit.log, logged.everything);
      await counts(visit.copy(), phrases.fullReads, 2);
      await counts(visit.copy(), phrases.resyncs, 1);
      await counts(visit.copy(), phrases.expired, 1);
      await counts(visit.truth, phrases.fullReads, 2);
    });

    test("an update from a stale cache gets 409, and the log explains why", async () => {
      await visit.press(phrases.cut);
      await reads(visit.copy(), phrases.watchCut);
      await visit.press(phrases.change("web-2"));
      await reads(visit.truth, phrases.version(13));
      await visit.press(phrases.send("web-2"));
      await reads(visit.log, logged.refused);
      await reads(visit.truth, phrases.version(13));
      await visit.press(phrases.connect);
      await reads(visit.copy(), phrases.fresh);
    });

    test("a controller does nothing while its cache is stale, and corrects the count once it is fresh", async () => {
      await visit.press(phrases.start);
      await reads(visit.controller, /copy-1/);
      await visit.press(phrases.cut);
      await reads(visit.copy(), phrases.watchCut);
      await visit.press(phrases.delete("web-3"));
      await reads(visit.controller, phrases.believes);
      assert.deepEqual(await podNames(), ["web-2", "web-4"]);
      await visit.press(phrases.connect);
      await reads(visit.log, logged.acted);
      await eventually("there are three Pods again", async () => assert.equal((await podNames()).length, 3));
      await reads(visit.truth.locator(".history"), phrases.byController);
      await reads(visit.copy(), phrases.fresh);
    });

    for (const fault of ["lose", "double", "delay"] as const) {
      test(`the final state is correct despite an event fault: ${fault}`, async () => {
        const sign = { lose: logged.lost, double: logged.doubled, delay: logged.delivered }[fault];
        const [victim = ""] = await podNames();
        await visit.press(phrases[fault]);
        await visit.press(phrases.delete(victim));
        await reads(visit.log, sign);
        await eventually("there are three Pods again", async () =>
          assert.equal((await podNames()).length, 3),
        );
        await reads(visit.copy(), phrases.fresh);
        await counts(visit.copy(), phrases.resyncs, 1);
      });
    }

    test("a silently dropped event leaves the cache wrong at the newest version, and the page shows it", async () => {
      await visit.press(phrases.stop);
      await visit.press(phrases.takeOut);
      await visit.press(phrases.create);
      await reads(visit.log, logged.takenOut);
      await reads(visit.copy(), phrases.cannotKnow);
      const [first = ""] = await podNames();
      await visit.press(phrases.change(first));
      await reads(visit.copy(), phrases.differs);
      assert.equal(
        await visit.copy().locator(".readout").innerText(),
        await visit.truth.locator(".readout").innerText(),
      );
    });

    test("a disconnected informer must relist after a compaction", async () => {
      await visit.press(phrases.cut);
      await reads(visit.copy(), phrases.watchCut);
      const [first = ""] = await podNames();
      await visit.press(phrases.change(first));
      await visit.press(phrases.compact);
      await reads(visit.log, logged.compacted);
      await reads(visit.copy(), phrases.willReadAll);
      await visit.press(phrases.connect);
      await reads(visit.copy(), phrases.fresh);
      await counts(visit.copy(), phrases.resyncs, 2);
    });

    test("the page made no cross-origin requests and logged no errors", () => {
      visit.assertNoErrors();
    });
  });
}
