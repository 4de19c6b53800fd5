import { Fields } from "@meridian/web/internal";
import type { ConsoleBackend } from "../console-backend.ts";
import type { ConsoleRoutes, DrainScope, Fault } from "../console-protocol.ts";

type Actions = {
  readonly [Route in keyof ConsoleRoutes & `POST ${string}`]?: (
    body: unknown,
  ) => Promise<ConsoleRoutes[Route]["response"]> | ConsoleRoutes[Route]["response"];
};

/** The `POST` routes. Each checks the shape of its body and calls the backend. */
export function consoleActions(backend: ConsoleBackend): Actions {
  const { failback, faults } = backend;
  return {
    async "POST api/query"(body) {
      const fields = new Fields(body, ["host", "type", "subnet"]);
      const type = fields.oneOf("type", ["A", "AAAA"]);
      const query = { host: fields.text("host"), type, subnet: fields.optionalText("subnet") };
      return { answers: await backend.query(query) };
    },
    "POST api/drain-preview"(body) {
      const fields = new Fields(body, ["action", "cluster", "hosts"]);
      return backend.preview({ action: fields.oneOf("action", ["drain", "undrain"]), ...scopeOf(fields) });
    },
    "POST api/drain"(body) {
      const fields = new Fields(body, ["cluster", "hosts", "duration", "reason"]);
      const [duration, reason] = [fields.optionalText("duration"), fields.optionalText("reason")];
      return backend.drain({ ...scopeOf(fields), duration, reason });
    },
    "POST api/undrain": (body) => backend.undrain(scopeOf(new Fields(body, ["cluster", "hosts"]))),
    ...(failback !== undefined && {
      "POST api/failback-preview": (body) =>
        failback.preview({ host: new Fields(body, ["host"]).text("host") }),
      "POST api/failback"(body) {
        const fields = new Fields(body, ["host", "reason"]);
        return failback.request({ host: fields.text("host"), reason: fields.optionalText("reason") });
      },
    }),
    ...(faults !== undefined && {
      async "POST api/fault"(body) {
        const fields = new Fields(body, ["fault", "active"]);
        const fault = faultOf(fields.object("fault", ["kind", "cluster", "peer", "host"]));
        await faults.set(fault, fields.oneOf("active", [true, false]));
        return { done: true, messages: [], warnings: [] };
      },
    }),
  };
}

function scopeOf(fields: Fields): DrainScope {
  return { cluster: fields.text("cluster"), hosts: fields.has("hosts") ? fields.texts("hosts") : undefined };
}

function faultOf(fields: Fields): Fault {
  const kind = fields.oneOf("kind", ["application", "cluster", "link"]);
  switch (kind) {
    case "application":
      return { kind, cluster: fields.text("cluster"), host: fields.text("host") };
    case "cluster":
      return { kind, cluster: fields.text("cluster") };
    case "link":
      return { kind, cluster: fields.text("cluster"), peer: fields.text("peer") };
  }
}
