import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { isForeign, type Problem } from '../api';
import { beginningOf, field, idOf, type KeyId } from '../bytes';
import { follow } from '../events';
import { Heading } from '../frame';
import { type OpenKeyspace, readableIn } from '../keyspace';
import { count, moment } from '../format';
import { Highlighted } from '../keys/highlighted';
import { Badge } from '../look';
import { Failure } from '../parts';
import { keyIn, route, to } from '../router';
import { ShownKey } from '../shown';
import '../keys/keys.css';

interface Line {
    number: number;
    revision: number;
    heardAt: number;
    kind: 'put' | 'delete' | 'deletePrefix';
    key: KeyId;
    value: Uint8Array | null;
}

type Told = { cursor: string; revision?: number; changes?: Record<string, unknown>[]; end?: 'TooOld' | 'KeyspaceDeleted' };

const maxLines = 500;
const maxValue = 200;
const kinds = ['put', 'delete', 'deletePrefix'] as const;
const words = { put: 'Set', delete: 'Deleted', deletePrefix: 'All deleted' };

export function WatchPage({ keyspace: open }: { keyspace: OpenKeyspace }) {
    const { name, source: keyspace } = open;
    const parts = readableIn(open, '');
    const prefix = readableIn(open, keyIn(route.value, 'prefix'))[0] ?? parts[0]!;
    const [lines, setLines] = useState<Line[]>([]);
    const [paused, setPaused] = useState(false);
    const [problem, setProblem] = useState<Problem | null>(null);
    const [end, setEnd] = useState<string | null>(null);

    // The first event says from where on nothing is missed.
    const [begun, setBegun] = useState(false);
    const cursor = useRef('');
    useEffect(() => {
        cursor.current = '';
        setLines([]);
        setEnd(null);
        setBegun(false);
    }, [keyspace, prefix]);
    useEffect(() => {
        if (paused) {
            return;
        }

        // Many changes a second become one drawing.
        let waiting: Line[] = [];
        let number = Date.now();
        const draw = () => {
            if (waiting.length > 0) {
                const fresh = waiting.toReversed();
                waiting = [];
                setLines(old => [...fresh, ...old].slice(0, maxLines));
            }
        };
        const timer = setInterval(draw, 500);
        const stop = follow(
            () => `v1/${keyspace}?watch&prefix=${prefix}${cursor.current === '' ? '' : `&cursor=${cursor.current}`}`,
            event => {
                const told = JSON.parse(event.data) as Told;
                setProblem(null);
                setBegun(true);
                cursor.current = told.end === undefined ? told.cursor : '';
                if (told.end !== undefined) {
                    setEnd(told.end === 'TooOld'
                        ? 'Changes were missed: they are no longer retained, or one revision had too many. The audit may have them. '
                            + 'What follows is complete again.'
                        : 'The keyspace was deleted.');
                }

                for (const change of told.changes ?? []) {
                    const kind = kinds.find(name => field(change, name) !== null)!;
                    waiting.push({ number: number++, revision: told.revision!, heardAt: Date.now(), kind, key: idOf(field(change, kind)!), value: field(change, 'value') });
                }

                waiting = waiting.slice(-maxLines);
            },
            problem => {
                if (isForeign(problem)) {
                    cursor.current = '';
                    setEnd('The cluster was restored or created again. What follows is complete again.');
                } else {
                    setProblem(problem);
                }
            },
            60);
        return () => {
            draw();
            clearInterval(timer);
            stop();
        };
    }, [keyspace, prefix, paused]);
    const isLive = begun && problem === null;
    return (
        <>
            <Heading of={open} tab="Watch changes" prefix={prefix} />
            <section class="card key-changes">
                <div class="bar">
                    <h2>Changes</h2>
                    <span class="watch-state" role="status"><State isPaused={paused} isLive={isLive} /></span>
                    {parts.filter(part => !prefix.startsWith(part)).map(part =>
                        <a key={part} class="button" href={to.watch(name, part)}>Watch <ShownKey id={part} /></a>)}
                    <span class="grow" />
                    <button type="button" class="pause" onClick={() => setPaused(!paused)}>{paused ? 'Resume' : 'Pause'}</button>
                </div>
                {!paused && <Failure problem={problem}> It is tried again.</Failure>}
                {end !== null && <p class="notice attention">{end}</p>}
                {lines.length === 0 && <p class="none">{isLive && !paused ? 'Waiting for a change …' : 'Changes appear here.'}</p>}
                {lines.length > 0 && (
                    <table class="watch">
                        <thead><tr><th class="n">Revision</th><th>Time</th><th>Change</th><th>Key</th><th>Value</th></tr></thead>
                        <tbody>{lines.map(line => <Change key={line.number} keyspace={name} line={line} />)}</tbody>
                    </table>
                )}
            </section>
        </>
    );
}

function State({ isPaused, isLive }: { isPaused: boolean; isLive: boolean }) {
    if (isPaused) {
        return <Badge>Paused</Badge>;
    }

    return isLive ? <Badge tone="ok">Live</Badge> : <Badge tone="active">Connecting …</Badge>;
}

/** A line never changes, so it is drawn only once. */
const Change = ({ keyspace, line }: { keyspace: string; line: Line }) => useMemo(() => (
    <tr>
        <td class="n">{count(line.revision)}</td>
        <td class="soft">{moment(line.heardAt)}</td>
        <td><Badge tone={line.kind === 'put' ? 'active' : 'plain'}>{words[line.kind]}</Badge></td>
        <td>
            {line.kind === 'deletePrefix'
                ? <><ShownKey id={line.key} />…</>
                : <a href={to.key(keyspace, line.key)}><ShownKey id={line.key} /></a>}
        </td>
        <td>
            {line.value !== null && <Highlighted of={beginningOf(line.value, maxValue)} />}
            {(line.value?.length ?? 0) > maxValue && ' …'}
        </td>
    </tr>
), [line]);
