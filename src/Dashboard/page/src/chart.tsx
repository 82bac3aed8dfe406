import { useEffect, useRef } from 'preact/hooks';
import uPlot from 'uplot';

/** What is shown of the past. */
const spanSeconds = 15 * 60;

/** Steps between the lines of an axis. */
const steps = Array.from({ length: 10 }, (_, power) => [1, 2, 5].map(step => step * 10 ** (power - 1))).flat();

/** The colours of the style sheet, which follow the system. */
export const colour = (name: string) => getComputedStyle(document.documentElement).getPropertyValue(name);

/**
 * A line over the last minutes.
 * @param seconds Between two values; the last one is of now.
 */
export function Chart({ title, values, seconds, show }: { title: string; values: (number | null)[]; seconds: number; show: (value: number) => string }) {
    const place = useRef<HTMLDivElement>(null);
    const plot = useRef<uPlot | null>(null);
    const known = values.filter(value => value !== null);
    const last = values.at(-1) ?? null;

    // The function is another one at each drawing, the chart is not.
    const format = useRef(show);
    format.current = show;
    useEffect(() => {
        const box = place.current!;
        const axis = { stroke: () => colour('--soft'), font: '11px system-ui, sans-serif', ticks: { show: false } };
        const chart = plot.current = new uPlot({
            width: box.clientWidth, height: 92, legend: { show: false }, padding: [8, 14, 0, 0],
            cursor: { y: false, points: { show: false }, drag: { x: false, y: false } },
            scales: { x: { time: false, range: (_, min) => [Math.max(-spanSeconds, Math.min(min ?? 0, -60)), 0] }, y: { range: (_, __, max) => [0, Math.max(max, 0.001) * 1.1] } },
            series: [{}, { stroke: () => colour('--accent'), fill: () => colour('--wash'), width: 1.5, points: { show: false } }],
            axes: [
                { ...axis, size: 20, space: 80, grid: { show: false }, values: (_, splits) => splits.map(split => split === 0 ? 'now' : `${Math.round(-split / 60)} min ago`), incrs: [60, 120, 300, 600, 1800] },
                { ...axis, size: 50, space: 25, incrs: steps, grid: { stroke: () => colour('--line'), width: 1 }, values: (_, splits) => splits.map(split => format.current(split)) },
            ],
            hooks: {
                setCursor: [drawn => {
                    const value = drawn.cursor.idx == null ? null : drawn.data[1]![drawn.cursor.idx];
                    reading.current!.textContent = value == null ? '' : `${format.current(value)}, ${Math.round(-drawn.data[0]![drawn.cursor.idx!]! / 6) / 10} min ago`;
                }],
            },
        }, [[], []], box);
        const resized = new ResizeObserver(() => chart.setSize({ width: box.clientWidth, height: 92 }));
        resized.observe(box);
        const dark = matchMedia('(prefers-color-scheme: dark)');
        const redraw = () => chart.redraw(false);
        dark.addEventListener('change', redraw);
        return () => {
            resized.disconnect();
            dark.removeEventListener('change', redraw);
            chart.destroy();
        };
    }, []);
    const reading = useRef<HTMLSpanElement>(null);
    useEffect(() => {
        plot.current!.setData([values.map((_, i) => (i - values.length + 1) * seconds), values]);
    }, [values, seconds]);
    const summary = known.length === 0 ? 'no values yet' : `now ${last === null ? 'not known' : show(last)}, at most ${show(Math.max(...known))}`;
    return (
        <figure>
            <figcaption>{title}{known.length < 2 && ' (no data yet)'} <span ref={reading} class="reading" /></figcaption>
            <div ref={place} role="img" aria-label={`${title}: ${summary}`} />
        </figure>
    );
}
