import { useState } from 'preact/hooks';
import { me, type NodeStatus, type Override, post, type Problem } from '../api';
import { may } from '../keyspace';
import { asProblem, Command, Confirm, Fact, Failure } from '../parts';

const durations = ['1m', '10m', '30m', '1h', '4h'];

const byAndUntil = (set: Override) => `by ${set.by} until ${set.until.slice(11, 19)} UTC`;

/** Steers the replication of one node, or without its name of all nodes of the region. */
export function Replication({ region, name, nodes, again }: { region: string; name?: string; nodes: NodeStatus[]; again: () => void }) {
    const [asked, setAsked] = useState<'pause' | 'pin' | null>(null);
    const [length, setLength] = useState('10m');
    const [chosen, setChosen] = useState<string | null>(null);
    const [problem, setProblem] = useState<Problem | null>(null);
    const steered = nodes.flatMap(node => node.replication ?? []);
    const mayWrite = me.value?.mayWrite === true && may('SteerCluster');
    const one = name === undefined ? undefined : steered[0];
    if (steered.length === 0 || (one === undefined && !mayWrite)) {
        return null;
    }

    const candidates = steered[0]!.candidates.filter(gateway => steered.every(other => other.candidates.includes(gateway)));
    const source = candidates.find(gateway => gateway === chosen) ?? candidates[0];
    const word = name ?? region;
    const target = name === undefined ? `--region ${region}` : `--node ${name}`;
    const send = (what: string, more: object = {}) => {
        setProblem(null);
        return post(`api/replication/${what}`, { region, node: name, ...more }).finally(again);
    };
    const end = (what: string) => void send(what).catch(error => setProblem(asProblem(error)));
    const lengths = (
        <label><span>Ends by itself after</span>
            <select value={length} onChange={event => setLength(event.currentTarget.value)}>{durations.map(text => <option key={text}>{text}</option>)}</select>
        </label>
    );
    return (
        <section class="card" aria-label="Replication">
            <h2>Replication</h2>
            {one && (
                <dl class="facts">
                    <Fact name="Upstream">{one.source === null ? 'not connected' : <code>{one.source}</code>}</Fact>
                    <Fact name="Paused">{one.pause === null ? 'no' : byAndUntil(one.pause)}</Fact>
                    <Fact name="Pinned">{one.pin === null ? 'no' : `to ${one.pin.source} ${byAndUntil(one.pin)}`}</Fact>
                    <Fact name="Candidates" wide>{one.candidates.join(', ')}</Fact>
                </dl>
            )}
            {mayWrite && (
                <div class="buttons left">
                    <button type="button" onClick={() => setAsked('pause')}>Pause</button>
                    {steered.some(other => other.pause !== null) && <button type="button" onClick={() => end('resume')}>Resume</button>}
                    {source !== undefined && <button type="button" onClick={() => setAsked('pin')}>Pin upstream</button>}
                    {steered.some(other => other.pin !== null) && <button type="button" onClick={() => end('unpin')}>Unpin</button>}
                </div>
            )}
            <Failure problem={problem} />
            {asked === 'pause' && (
                <Confirm title={`Pause the replication of ${word}`} word={word} action="Pause" close={() => setAsked(null)} act={() => send('pause', { for: length, confirm: word })}>
                    <p>A paused node gets no changes. It stays ready, serves the data that it has, and passes writes on. A restart of the node ends the pause.</p>
                    {lengths}
                    <p>The same as <Command line={`qs replication pause ${target} --for ${length}`} /></p>
                </Confirm>
            )}
            {asked === 'pin' && (
                <Confirm title={`Pin the upstream of ${word}`} word={word} action="Pin" close={() => setAsked(null)} act={() => send('pin', { source, for: length, confirm: word })}>
                    <p>A pinned node does not fail over: if this upstream fails, the node gets no changes and its writes fail. A restart of the node ends the pin.</p>
                    <label><span>Upstream</span>
                        <select value={source} onChange={event => setChosen(event.currentTarget.value)}>{candidates.map(gateway => <option key={gateway}>{gateway}</option>)}</select>
                    </label>
                    {lengths}
                    <p>The same as <Command line={`qs replication source ${source} ${target} --for ${length}`} /></p>
                </Confirm>
            )}
        </section>
    );
}
