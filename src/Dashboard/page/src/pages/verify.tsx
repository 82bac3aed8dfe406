import { useEffect, useRef, useState } from 'preact/hooks';
import type { Problem } from '../api';
import { events } from '../events';
import { count } from '../format';
import { asProblem, Command, Failure, LevelMark, NameCell } from '../parts';
import { to } from '../router';
import { byName } from '../state';

interface Compared {
    node: string;
    region: string | null;
    revision: number | null;
    state: string;
    rows: number | null;
    problem?: string | null;
}

const pageSize = 100;

export function VerifyPage() {
    const [found, setFound] = useState<Compared[]>([]);
    const [state, setState] = useState<'new' | 'running' | 'done' | 'broken'>('new');
    const [problem, setProblem] = useState<Problem | null>(null);
    const [limit, setLimit] = useState(pageSize);
    const owner = useRef<AbortController | null>(null);
    useEffect(() => () => owner.current?.abort(), []);
    const run = async () => {
        const mine = owner.current = new AbortController();
        const nodes = new Map<string, Compared>();
        setState('running');
        setProblem(null);
        setFound([]);
        try {
            for await (const event of events('api/compare', mine.signal, 600)) {
                if (event.event === 'end') {
                    setState('done');
                    return;
                }

                const compared = JSON.parse(event.data) as Compared;
                nodes.set(compared.node, compared);
                setFound([...nodes.values()]);
            }

            setState('broken');
        } catch (error) {
            setState('broken');
            if (!mine.signal.aborted) {
                setProblem(asProblem(error));
            }
        }
    };
    const rank = (node: Compared) => node.state === 'different' ? 0 : node.state === 'equal' ? 2 : 1;
    const sorted = found.toSorted((one, other) => rank(one) - rank(other) || byName(one.node, other.node));
    const different = found.filter(node => rank(node) === 0).length;
    const equal = found.filter(node => rank(node) === 2).length;
    return (
        <main>
            <h1>Verify that all nodes have the same data</h1>
            <p>Reads all data of each node at one revision, and says whether it is the same. On large clusters this takes minutes and much of their disks. The same as <Command line="qs verify" /></p>
            <div class="buttons left">
                {state === 'running'
                    ? <button type="button" onClick={() => owner.current!.abort()}>Stop</button>
                    : <button type="button" class="main" onClick={() => void run()}>{state === 'new' ? 'Verify' : 'Verify again'}</button>}
            </div>
            <Failure problem={problem} />
            {state !== 'new' && (
                <p class="result" role="status">
                    <LevelMark level={different > 0 ? 'failed' : state === 'done' && equal === found.length ? 'ok' : 'unspecified'} />{' '}
                    {different > 0 ? `${count(different)} of ${count(found.length)} nodes have other data than the hub.`
                        : state === 'running' ? (found.length === 0 ? 'The nodes read their data …' : `${count(equal)} are equal so far.`)
                        : state === 'broken' ? `Not finished. ${count(equal)} were equal.`
                        : equal === found.length ? `All ${count(equal)} nodes have the same data.`
                        : `${count(equal)} of ${count(found.length)} nodes have the same data; the others could not be compared.`}
                </p>
            )}
            {found.length > 0 && (
                <table>
                    <thead><tr><th>Node</th><th>Result</th><th class="n">Revision</th><th class="n">Keys</th><th class="more">Region</th></tr></thead>
                    <tbody>
                        {sorted.slice(0, limit).map(node => (
                            <tr key={node.node}>
                                <NameCell name={node.node} level={node.state === 'equal' ? 'ok' : node.state === 'different' ? 'failed' : 'attention'} address={node.region === null ? undefined : to.node(node.region, node.node)} />
                                <td>{node.problem ?? node.state}</td>
                                <td class="n">{node.revision === null ? '-' : count(node.revision)}</td>
                                <td class="n">{node.rows === null ? '-' : count(node.rows)}</td>
                                <td class="more">{node.region ?? '-'}</td>
                            </tr>
                        ))}
                    </tbody>
                </table>
            )}
            {found.length > limit && <button type="button" class="quiet" onClick={() => setLimit(limit + pageSize)}>{count(found.length - limit)} more</button>}
        </main>
    );
}
