// The requests by which the gate judges a change: a table of the operations that do worst, and a chart of one of them.
import { useEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import { colour } from '../chart';
import { count, duration } from '../format';
import { Badge } from '../look';
import type { Operation, RequestCount, Rollout } from '../rollouts';
import { Shown } from '../shown';

const height = 150;

const idOf = (one: Operation) => `${one.ring}/${one.application}/${one.operation}`;
const nameOf = (one: Operation) => one.operation === '' ? 'all requests' : one.operation;
const toneOf = (one: Operation) => one.isWorse ? 'attention' : 'plain';
const failuresOf = ({ failed, total }: RequestCount) => total === 0 ? '-' : `${count(failed)} of ${count(total)}`;
const clientErrorsOf = ({ clientErrors, total }: RequestCount) => total === 0 ? '-' : `${Math.round(100 * clientErrors / total)} %`;

export function Requests({ of }: { of: Rollout }) {
    const [chosen, setChosen] = useState('');
    const drawn = of.operations.find(one => idOf(one) === chosen) ?? of.operations[0];
    if (drawn === undefined && of.phase !== 'baking') {
        return null;
    }

    return (
        <section class="card" aria-label="Requests">
            <h2>Failed requests</h2>
            {drawn === undefined && of.phase === 'baking' && <p class="none">No request has tested the change in ring {of.ring} yet.</p>}
            {drawn !== undefined && (
                <>
                    <table class="operations">
                        <thead>
                            <tr>
                                <th>Operation</th><th>Verdict</th><th class="more">Before</th><th>With the change</th>
                                <th class="more">Other regions</th><th class="more">Client errors</th>
                            </tr>
                        </thead>
                        <tbody>
                            {of.operations.map(one => (
                                <tr key={idOf(one)} class={one.isWorse ? 'attention' : ''}>
                                    <th scope="row" class="long">
                                        <button type="button" class="quiet" aria-pressed={one === drawn}
                                            onClick={() => setChosen(idOf(one))}><Shown of={nameOf(one)} /></button>
                                        {' '}<span class="soft"><Shown of={one.application} />, ring {one.ring}</span>
                                    </th>
                                    <td><Badge tone={one.isCause ? 'failed' : toneOf(one)}>{one.verdict}</Badge></td>
                                    <td class="more">{failuresOf(one.before)}</td>
                                    <td>{failuresOf(one.withChange)}</td>
                                    <td class="more">{failuresOf(one.elsewhere)}</td>
                                    <td class="more">
                                        {one.isException ? '-' : `${clientErrorsOf(one.withChange)} (before: ${clientErrorsOf(one.before)})`}
                                    </td>
                                </tr>
                            ))}
                        </tbody>
                    </table>
                    <p class="soft">A request has failed if it got a server error, was aborted, or was far slower than usual.</p>
                    {of.operations.some(one => one.isException) && (
                        <p class="soft">The counts of an exception are the reports that had it, whether or not it was caught.</p>
                    )}
                    <FailureChart of={drawn} />
                </>
            )}
        </section>
    );
}

/** Left of the change, the line shows the average before it. */
function dataOf({ before, points }: Operation): uPlot.AlignedData {
    const usual = before.total === 0 ? null : 100 * before.failed / before.total;
    const lead = Math.max(60, points.at(-1)?.seconds ?? 0) / 5;
    return [
        [-lead, 0, ...points.map(point => point.seconds)],
        [usual, usual, ...points.map(point => point.withChange)],
        [null, null, ...points.map(point => point.elsewhere)],
    ];
}

function labelOf(seconds: number): string {
    if (seconds === 0) {
        return 'change';
    }

    return seconds < 0 ? '' : duration(seconds);
}

function markChange(chart: uPlot) {
    chart.ctx.fillStyle = colour('--ink');
    chart.ctx.fillRect(Math.round(chart.valToPos(0, 'x', true)), chart.bbox.top, devicePixelRatio, chart.bbox.height);
}

function FailureChart({ of }: { of: Operation }) {
    const place = useRef<HTMLDivElement>(null);
    useEffect(() => {
        const box = place.current;
        if (box === null) {
            return undefined;
        }

        const axis = { stroke: colour('--soft'), font: '11px system-ui, sans-serif', ticks: { show: false } };
        const line = { width: 2, spanGaps: true, points: { show: false } };
        const chart = new uPlot({
            width: box.clientWidth, height, legend: { show: false }, cursor: { show: false }, padding: [8, 24, 0, 0],
            scales: { x: { time: false }, y: { range: (_, __, max) => [0, Math.max(max, 1) * 1.05] } },
            series: [
                {},
                { ...line, stroke: colour(of.isWorse ? '--failed' : '--accent') },
                { ...line, stroke: colour('--soft'), dash: [5, 5] },
            ],
            axes: [
                {
                    ...axis, size: 24, space: 120, grid: { show: false }, values: (_, splits) => splits.map(labelOf),
                    incrs: [10, 60, 120, 300, 600, 3600, 21_600, 86_400, 604_800],
                },
                { ...axis, size: 50, grid: { stroke: colour('--line'), width: 1 }, values: (_, splits) => splits.map(one => `${one} %`) },
            ],
            hooks: { draw: [markChange] },
        }, dataOf(of), box);
        const resized = new ResizeObserver(() => chart.setSize({ width: box.clientWidth, height }));
        resized.observe(box);
        return () => {
            resized.disconnect();
            chart.destroy();
        };
    }, [of]);
    const summary = `${failuresOf(of.before)} ${of.isException ? 'reports had it' : 'failed'} before, and ${failuresOf(of.withChange)} with the change`;
    return (
        <figure>
            <figcaption>
                <span>
                    {of.isException ? 'Reports with' : 'Failures of'} <Shown of={nameOf(of)} /> in ring {of.ring}
                    {of.elsewhere.total > 0 && '. The dashed line shows the regions without the change.'}
                </span>
            </figcaption>
            <div ref={place} role="img" aria-label={summary} />
        </figure>
    );
}
