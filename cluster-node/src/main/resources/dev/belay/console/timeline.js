// Where the time of a failover went. Each step has a bar, from the step before it to itself.
import { html, nothing } from './lit-html.js';
import { unfinished, way } from './overview.js';
import { seconds, time } from './words.js';

/** The first one of a list is open. */
export const timeline = (failover, place) => html`<details class="failover" ?open=${place === 0}>
  <summary><b>VM ${way(failover)}</b> <span>${failover.guest || failover.totalMs === null ? unfinished(failover) : `${seconds(failover.totalMs)} total`}</span>
    <small>${time(failover.startedAt)}: ${failover.cause}</small></summary>
  <div class="steps"><table>
    <thead><tr><th>Elapsed</th><th>Node</th><th>Step</th><th>Duration</th></tr></thead>
    <tbody>${failover.steps.map(row)}</tbody>
  </table></div>
</details>`;

function row(step, place, steps) {
  const share = (ms) => `${(100 * ms) / (steps.at(-1).afterMs || 1)}%`;
  const before = steps[place - 1]?.afterMs ?? 0;
  return html`<tr><td>${(step.afterMs / 1000).toFixed(3)} s</td><td>${step.where}</td>
    <td>${step.what} <i class="lapse" .style=${`--from:${share(before)};--to:${share(step.afterMs)}`}></i></td>
    <td>${step.tookMs === null ? nothing : seconds(step.tookMs)}</td></tr>`;
}
