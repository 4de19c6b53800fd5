import { isDeepStrictEqual } from "node:util";
import { ClosingStack, formatEndpoint, serveMetrics, type Runtime } from "@meridian/runtime";
import { collectDefaultMetrics, Registry } from "prom-client";
import {
  AnswerSigner,
  Authority,
  createRequestPipeline,
  DnsClient,
  QueryLog,
  RateLimit,
  registerDnsMetrics,
  serveDns,
  signatureCacheBytes,
  TlsIdentityFiles,
  TransferPolicy,
  TransferServer,
  TsigKeyring,
  UpdateServer,
  warmUpUpdates,
  ZoneNotifier,
  ZoneTransferClient,
  type GeoProblem,
  type PartCounters,
  type DnsServer,
} from "../index.ts";
import type { UdpWorkers } from "../workers/index.ts";
import type { DnsSettings } from "./config/dns-settings.ts";
import { GeoWatcher } from "./geo-watcher.ts";
import { expandWildcards } from "./node/listen-endpoint.ts";
import { mainThreadReason, openDatapath } from "./node/open-datapath.ts";
import { processMemory } from "./node/process-memory.ts";
import { watchedFile } from "./node/watched-file.ts";
import { QueryLogFile } from "./query-log-file.ts";
import { readCredentials, type DnsCredentials } from "./read-credentials.ts";
import { DnsServiceError } from "./service-error.ts";
import type { PreparedZone } from "./zones/prepared-zones.ts";
import { ServedZones } from "./zones/served-zones.ts";
import { zoneLimits, type ZoneLimits } from "./zones/zone-memory.ts";

/** Settings that are fixed when the listeners are created. Changing one requires a restart. */
const fixedSettings = [
  "listen",
  "datapath",
  "workers",
  "answers",
  "proxies",
  "tcp",
  "transfersIn",
  "primaryZones",
  "rateLimit",
  "https",
  "metrics",
  "queryLog",
] as const;

const zonesListedMax = 10;

interface Prepared {
  readonly settings: DnsSettings;
  readonly credentials: DnsCredentials;
  readonly zones: readonly PreparedZone[];
}

/** A standalone authoritative DNS server with its listeners, zones, keys, query log and metrics. */
export class DnsService implements AsyncDisposable {
  readonly #runtime: Runtime;
  readonly #closing = new ClosingStack();
  readonly #keyring = new TsigKeyring();
  readonly #authority: Authority;
  readonly #geo: GeoWatcher;
  #zones!: ServedZones;
  #server!: DnsServer;
  #metricsAt: string | undefined;
  #queryLogFile: QueryLogFile | undefined;
  #identityFiles: TlsIdentityFiles | undefined;
  #parts: PartCounters = {};
  #settings: DnsSettings;
  #reloading: Promise<unknown> = Promise.resolve();

  private constructor(runtime: Runtime, settings: DnsSettings) {
    const { random, clock } = runtime;
    this.#runtime = runtime;
    this.#settings = settings;
    this.#authority = new Authority({
      random,
      clock,
      reservedNames: {},
      ...settings.answers,
      rateLimit:
        settings.rateLimit !== "off" && RateLimit.create({ ...settings.rateLimit, seed: random.uint32() }),
    });
    this.#geo = new GeoWatcher(runtime, this.#authority);
  }

  /**
   * Loads all files, then binds the listeners and starts serving.
   *
   * @param stopping aborts the slow steps of start-up, which then reject with its reason
   * @throws DnsServiceError `BadFile` with one line per problem; NetworkError if an endpoint cannot be bound
   */
  static async start(runtime: Runtime, settings: DnsSettings, stopping?: AbortSignal): Promise<DnsService> {
    const service = new DnsService(runtime, settings);
    try {
      await service.#start(stopping);
    } catch (error) {
      await service.#closing.close().catch(() => {}); // report the original error
      throw error;
    }
    return service;
  }

  /**
   * Loads and validates every file that the settings refer to, without serving.
   *
   * @returns one line per zone and per non-fatal problem: a journal with a torn tail, or a missing geo file
   * @throws DnsServiceError `BadFile` with one line per problem
   */
  static async check(runtime: Runtime, settings: DnsSettings): Promise<readonly string[]> {
    const service = new DnsService(runtime, settings);
    try {
      await service.#openZones(undefined);
      const { zones } = await service.#prepare(settings);
      const problems: string[] = [];
      const torn = await service.#zones.checkJournals(zones, problems);
      if (problems.length > 0) throw new DnsServiceError("BadFile", problems.join("\n"));
      const geoProblems = await service.#geo.check(settings);
      const damaged = geoProblems.filter(
        ({ reason, isUnreadable }) => isUnreadable ?? reason.endsWith("Unusable"),
      );
      if (damaged.length > 0) throw new DnsServiceError("BadFile", damaged.map(geoLine).join("\n"));
      return [
        ...zones.map((zone) =>
          "zone" in zone ? `${zone.zone.origin}, serial ${zone.zone.serial}: OK` : `${zone.origin}: OK`,
        ),
        ...torn,
        ...geoProblems.map(geoLine),
      ];
    } finally {
      await service.#closing.close();
    }
  }

  /** The served zones and the listen addresses, as lines to print. */
  get summary(): readonly string[] {
    const { local, localTls, localHttps } = this.#server;
    const origins = this.#authority.zones.map(({ origin }) => origin);
    const { https } = this.#settings;
    return [
      `Serving ${shortList(origins)} at ${local.map(formatEndpoint).join(", ")}`,
      ...(localTls.length === 0 ? [] : [`Over TLS at ${localTls.map(formatEndpoint).join(", ")}`]),
      ...localHttps.map((at) => `Over HTTPS at https://${formatEndpoint(at)}${https?.path ?? "/dns-query"}`),
      ...(this.#metricsAt === undefined ? [] : [`Metrics at ${this.#metricsAt}`]),
    ];
  }

  /**
   * Applies new settings and reads all files again. If it fails, nothing changes.
   *
   * @returns the changed settings that require a restart
   * @throws DnsServiceError `BadFile` with one line per problem
   */
  reload(settings: DnsSettings): Promise<readonly string[]> {
    const reloaded = this.#reloading.then(async () => {
      // Run the steps that can fail before those that change state.
      const prepared = await this.#prepare(settings);
      await this.#queryLogFile?.reopen();
      await this.#openJournals(prepared);
      await this.#apply(prepared);
      const changed = fixedSettings.filter((key) => !isDeepStrictEqual(this.#settings[key], settings[key]));
      const tlsListen = !isDeepStrictEqual(this.#settings.tls?.listen, settings.tls?.listen);
      this.#settings = {
        ...settings,
        ...Object.fromEntries(fixedSettings.map((key) => [key, this.#settings[key]])),
      };
      return [...changed.map(nameInFile), ...(tlsListen ? ["tls.listen"] : [])];
    });
    this.#reloading = reloaded.catch(() => {}).then(() => this.#zones.collectGarbage());
    return reloaded;
  }

  /** Waits for a reload in progress, stops accepting queries, answers the pending ones, and releases all resources. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#reloading;
    await this.#closing.close();
  }

  async #start(stopping: AbortSignal | undefined): Promise<void> {
    const settings = this.#settings;
    const { queryLog, https, tls, proxies } = settings;
    const log = queryLog && (await this.#openQueryLog(queryLog));
    const workers = openDatapath(this.#runtime, this.#authority, {
      datapath: settings.datapath,
      workers: settings.workers,
      proxies,
      queryLog: log,
    });
    const limits = await this.#openZones(workers);
    const prepared = await this.#prepare(settings, stopping);
    await this.#openJournals(prepared, stopping);
    // Secondary zones are loaded and transferred from here on, and could take the room that was just checked.
    using _reserved = workers && limits.reserveForWorkers();
    await this.#apply(prepared);
    this.#closing.defer(async () => this.#identityFiles?.[Symbol.asyncDispose]());
    const { identity } = prepared.credentials;
    const { network } = this.#runtime;
    const tlsListen = await expandWildcards(network, tls?.listen ?? []);
    const httpsListen = await expandWildcards(network, https?.listen ?? []);
    const tlsMemory = limits.forTls(tlsListen.length > 0 && httpsListen.length > 0 ? 2 : 1);
    // Warm up the update path while the worker threads start on another core.
    const [server] = await Promise.all([
      serveDns(this.#runtime, {
        authority: this.#authority,
        listen: settings.listen,
        tcp: settings.tcp,
        proxies,
        tls: identity && tls && { ...tlsMemory, listen: tlsListen, identity },
        https: identity && https && { ...https, ...tlsMemory, listen: httpsListen, identity },
        answer: log?.noting(this.#authority.answer),
        serveUdp: workers?.serveUdp,
      }),
      acceptsUpdates(settings) ? warmUpUpdates(this.#runtime, stopping) : undefined,
    ]);
    this.#server = this.#closing.use(server);
    this.#watchCertificate(settings, prepared.credentials);
    if (settings.metrics !== undefined) await this.#serveMetrics(workers, log);
  }

  async #openZones(workers: UdpWorkers | undefined): Promise<ZoneLimits> {
    const runtime = this.#runtime;
    const authority = this.#authority;
    const { clock, log } = runtime;
    const client = this.#closing.use(new DnsClient(runtime));
    const notifier = this.#closing.use(new ZoneNotifier(runtime, { client }));
    const memory = processMemory();
    const limits = zoneLimits({ clock, memory }, this.#settings, () => this.#zones?.staticZoneBytes ?? 0);
    const updates = await UpdateServer.open(runtime, {
      authority,
      zones: [],
      memory: limits.primary,
      checkMemory: limits.checkMemory,
    });
    const transfers = new TransferServer({ clock, zones: authority, policy: new TransferPolicy([]) });
    const transferClient = new ZoneTransferClient(runtime, {
      ...this.#settings.transfersIn,
      settingsPath: "transfersIn",
    });
    const answers = new AnswerSigner({ clock, cacheOctetsMax: signatureCacheBytes(memory.limitBytes) });
    this.#parts = {
      updates,
      transfersOut: transfers,
      transfersIn: transferClient,
      notifier,
      signer: answers,
    };
    this.#closing.use(this.#geo);
    this.#zones = this.#closing.use(
      new ServedZones(runtime, {
        authority,
        updates,
        transfers,
        client,
        notifier,
        answers,
        transferClient,
        limits,
        startsWorkers: () =>
          this.#server === undefined && mainThreadReason(this.#settings.datapath) === undefined,
        onSigning: (zone, signing) => {
          if (signing !== undefined) workers?.sign(signing);
          else workers?.unsign(zone.tree.origin);
        },
      }),
    );
    authority.requests = createRequestPipeline({
      clock,
      log,
      authority,
      keyring: this.#keyring,
      update: updates.handle,
      transfer: transfers.answer,
      rateLimit: authority.rateLimit,
    });
    return limits;
  }

  async #prepare(settings: DnsSettings, signal?: AbortSignal): Promise<Prepared> {
    const problems: string[] = [];
    const credentials = await readCredentials(settings, problems, this.#runtime.log);
    const zones = await this.#zones.prepare(settings, { credentials, signal }, problems);
    if (problems.length > 0) throw new DnsServiceError("BadFile", problems.join("\n"));
    return { settings, credentials, zones };
  }

  async #openJournals({ zones }: Prepared, stopping?: AbortSignal): Promise<void> {
    const problems: string[] = [];
    await this.#zones.openJournals(zones, problems, stopping);
    if (problems.length > 0) throw new DnsServiceError("BadFile", problems.join("\n"));
  }

  async #apply({ settings, credentials, zones }: Prepared): Promise<void> {
    this.#keyring.replace(credentials.keys.values());
    if (credentials.cookies !== undefined) this.#authority.cookieSecrets.set(credentials.cookies);
    await this.#geo.configure(settings);
    await this.#zones.apply(zones);
    if (this.#server !== undefined) this.#watchCertificate(settings, credentials);
  }

  /** Serves the current TLS certificate, and watches its files for renewals. */
  #watchCertificate({ tls }: DnsSettings, { identity }: DnsCredentials): void {
    const before = this.#identityFiles;
    this.#identityFiles = undefined;
    if (before !== undefined) {
      void before[Symbol.asyncDispose]();
      if (identity !== undefined) this.#server.setIdentity(identity);
    }
    if (tls === undefined || identity === undefined) return;
    const files = new TlsIdentityFiles(this.#runtime, {
      certificate: watchedFile(tls.certificate.path),
      privateKey: watchedFile(tls.privateKey.path),
      served: identity,
      onIdentity: (renewed) => this.#server.setIdentity(renewed),
    });
    this.#identityFiles = files;
  }

  async #openQueryLog({ path, ...options }: NonNullable<DnsSettings["queryLog"]>): Promise<QueryLog> {
    const file = this.#closing.use(await QueryLogFile.open(path));
    this.#queryLogFile = file;
    return this.#closing.use(
      new QueryLog(this.#runtime, { ...options, write: (lines) => file.write(lines) }),
    );
  }

  async #serveMetrics(workers: UdpWorkers | undefined, queryLog: QueryLog | undefined): Promise<void> {
    const { metrics: listen } = this.#settings;
    const authority = this.#authority;
    const registry = new Registry();
    collectDefaultMetrics({ register: registry });
    registerDnsMetrics(registry, {
      authority,
      server: this.#server,
      geo: () => this.#geo.status,
      parts: this.#parts,
      secondaries: this.#zones,
      rateLimit: authority.rateLimit,
      queryLog,
      threads: workers && (() => workers.counters),
    });
    const ready = (): true | string => {
      const waiting = authority.zones.filter((zone) => !zone.ready).map(({ origin }) => origin);
      if (waiting.length === 0) return true;
      return `zones not loaded yet or expired: ${shortList(waiting)}; see the log`;
    };
    for (const endpoint of await expandWildcards(this.#runtime.network, [listen!])) {
      const served = this.#closing.use(
        await serveMetrics(this.#runtime, { listen: endpoint, registry, ready }),
      );
      this.#metricsAt ??= `http://${formatEndpoint(served.local)}/metrics`;
    }
  }
}

function acceptsUpdates({ zones }: DnsSettings): boolean {
  return zones.some((zone) => zone.kind === "file" && zone.updates !== undefined);
}

function shortList(origins: readonly string[]): string {
  const more = origins.length > zonesListedMax ? ` and ${origins.length - zonesListedMax} more` : "";
  return `${origins.slice(0, zonesListedMax).join(", ")}${more}`;
}

function geoLine({ message }: GeoProblem): string {
  return `geo: ${message}`;
}

/** The name of a setting in the configuration file. */
function nameInFile(key: (typeof fixedSettings)[number]): string {
  return key === "answers" ? "udpPayloadBytes, version, serverId, ednsSubnet or badCookie" : key;
}
