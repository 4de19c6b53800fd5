import type { Fleet } from "@meridian/gslb/diagnosis";
import { ChoiceGroup } from "@meridian/web/internal/page";
import { useState, type ReactNode } from "react";
import { useLive } from "../data/api.ts";
import { ErrorNotice, Panel } from "../panel.tsx";
import { Changes } from "./changes.tsx";
import { chartStart } from "./chart-data.ts";
import { TrafficChart } from "./traffic-chart.tsx";

const periods = { "1": "hour", "6": "6 hours", "24": "24 hours" } as const;
type Hours = keyof typeof periods;

/** Each cluster's share over time, beside the changes that explain it. */
export function HistoryPanel({
  fleet,
  revision,
}: {
  readonly fleet: Fleet;
  readonly revision: number;
}): ReactNode {
  const [hours, setHours] = useState<Hours>("1");
  const options = Object.keys(periods).map((value) => ({ value: value as Hours, text: `${value} h` }));
  return (
    <Panel
      title="What changed"
      action={<ChoiceGroup label="Period" options={options} value={hours} onChoose={setHours} />}
    >
      <Period key={hours} hours={hours} fleet={fleet} revision={revision} />
    </Panel>
  );
}

function Period({
  fleet,
  hours,
  revision,
}: {
  readonly hours: Hours;
  readonly fleet: Fleet;
  readonly revision: number;
}): ReactNode {
  const { data: history, error } = useLive("GET api/history", { hours }, revision);
  return (
    <>
      <ErrorNotice>{error}</ErrorNotice>
      {history !== undefined && (
        <div className="history">
          <Changes
            history={history}
            now={history.now}
            none={`Nothing has changed in the last ${periods[hours]}.`}
            isNumbered
          />
          <TrafficChart
            history={history}
            clusters={fleet.clusters}
            from={chartStart(history, history.now - Number(hours) * 3_600_000)}
            to={history.now}
          />
        </div>
      )}
    </>
  );
}

/** One host's changes in the last week. */
export function HostHistory({
  host,
  revision,
}: {
  readonly host: string;
  readonly revision: number;
}): ReactNode {
  const { data: history, error } = useLive("GET api/history", { hours: String(7 * 24), host }, revision);
  return (
    <Panel title="What changed">
      <ErrorNotice>{error}</ErrorNotice>
      {history !== undefined && (
        <Changes history={history} now={history.now} none="No change is recorded in the last 7 days." />
      )}
    </Panel>
  );
}
