import { printable } from "@meridian/gslb/internal";
import {
  applyTheme,
  ChoiceGroup,
  englishThemeText,
  keepFocus,
  Navigation,
  themes,
  useChoice,
  type Theme,
} from "@meridian/web/internal/page";
import { useEffect, useLayoutEffect, useRef, type ReactNode } from "react";
import { ActionsProvider } from "./actions/actions-provider.tsx";
import { useFleet, type LiveFleet } from "./data/use-fleet.ts";
import { FleetView } from "./fleet/fleet-view.tsx";
import { time } from "./format.ts";
import { HostView } from "./hosts/host-view.tsx";
import { HostsView } from "./hosts/hosts-view.tsx";
import { useRoute, type Route } from "./route.ts";
import { Status, type Label } from "./status.tsx";

const sections: ReadonlyMap<string, "Fleet" | "Hosts"> = new Map([
  ["/", "Fleet"],
  ["/hosts", "Hosts"],
  ["/host", "Hosts"],
]);

const connectionLabels: Readonly<Record<LiveFleet["link"], Label>> = {
  connecting: ["unknown", "Connecting"],
  live: ["ok", "Live"],
  away: ["error", "Disconnected"],
};

/** The frame around every view. */
export function ConsolePage(): ReactNode {
  const [theme, setTheme] = useChoice<Theme>("theme", { among: themes, first: () => "system" });
  const live = useFleet();
  const route = useRoute();
  const main = useRef<HTMLElement>(null);
  const title = printable(route.params.get("name") ?? sections.get(route.path) ?? "Not found");
  const shownTitle = useRef(title);

  useLayoutEffect(() => applyTheme(theme), [theme]);
  useEffect(() => keepFocus(main.current!), []);
  useEffect(() => {
    document.title = `${title} · Meridian`;
    if (shownTitle.current === title) return;
    // As after loading a page, the keyboard and the scroll position start at the top of the new view.
    shownTitle.current = title;
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [title]);

  return (
    <>
      <header className="bar">
        <button type="button" className="skip" onClick={() => main.current?.focus()}>
          Skip to content
        </button>
        <Navigation current={sections.get(route.path)} />
        <Status of={connectionLabels[live.link]} />
        <ChoiceGroup
          label={englishThemeText.themeLabel}
          options={themes.map((value) => ({ value, text: englishThemeText.themes[value] }))}
          value={theme}
          onChoose={setTheme}
        />
      </header>
      <main ref={main} tabIndex={-1} data-link={live.link}>
        <div className="notices" role="status">
          {live.link === "away" && (
            <p className="notice notice-bad">
              {live.fleet !== undefined && <strong>Stale: last updated at {time(live.receivedMs)}. </strong>}
              The console's server is unreachable; retrying. If you restarted it, open the URL that it
              printed.
            </p>
          )}
        </div>
        <ActionsProvider revision={live.revision}>
          <View live={live} route={route} />
        </ActionsProvider>
      </main>
    </>
  );
}

function View({ live, route }: { readonly live: LiveFleet; readonly route: Route }): ReactNode {
  const { faults, fleet, revision, rows } = live;
  const host = printable(route.params.get("name") ?? "");
  if (fleet === undefined) return <h1>Reading the clusters…</h1>;
  if (route.path === "/") return <FleetView fleet={fleet} faults={faults} rows={rows} revision={revision} />;
  if (route.path === "/hosts") return <HostsView fleet={fleet} rows={rows} route={route} />;
  if (route.path === "/host" && host)
    return <HostView key={host} name={host} drains={fleet.drains} faults={faults} revision={revision} />;
  return (
    <h1>
      There is no such page. <a href="#/">Go to the fleet.</a>
    </h1>
  );
}
