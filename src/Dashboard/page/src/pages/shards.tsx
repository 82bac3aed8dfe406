import type { NodeStatus, Shards } from '../api';
import { count, many, size } from '../format';
import { Fact } from '../parts';
import { to } from '../router';
import { byName } from '../state';

const layout = (shards: Shards) => shards.count === 0 ? 'a full copy on every node'
    : `${many(shards.count, 'shard')}, ${many(shards.copies, 'copy', 'copies')} of each${shards.cacheOnly ? ', in caches only' : ''}`;
const complete = (shards: Shards) => shards.owned.length === 0 ? '-' : `${shards.complete.length} of ${shards.owned.length}`;
const cache = (shards: Shards) => `${size(shards.cacheBytes)} of ${size(shards.cacheMaxBytes)}`;
const state = (shards: Shards) => shards.problem ?? (shards.settled ? 'settled' : `checking rows, ${Math.floor(100 * shards.progress)} %`);

function share({ values }: Shards, source: keyof Shards['values']): string {
    const all = Object.values(values).reduce((sum, one) => sum + one, 0);
    return all === 0 ? '-' : `${(100 * values[source] / all).toFixed(1)} %`;
}

/** Owners and edges of a region; nothing if it is not sharded. */
export function RegionShards({ region, nodes }: { region: string; nodes: NodeStatus[] }) {
    const parts = nodes.flatMap(node => node.shards ? [{ node, shards: node.shards }] : []);
    const newest = parts.toSorted((one, other) => other.node.revision - one.node.revision)[0]?.shards;
    if (newest === undefined) {
        return null;
    }

    const copies = Array.from({ length: newest.count }, (_, shard) => parts.filter(({ shards }) => shards.count === newest.count && shards.complete.includes(shard)).length);
    const absent = newest.owners.filter(owner => !nodes.some(node => node.node === owner));
    return (
        <section class="card" aria-label="Shards">
            <h2>Shards</h2>
            <dl class="facts">
                <Fact name="Layout">{layout(newest)}</Fact>
                {copies.length > 0 && <Fact name="With all copies">{copies.filter(found => found >= newest.copies).length} of {copies.length}</Fact>}
                <Fact name="Move">{newest.moving ? 'under way' : 'none'}</Fact>
            </dl>
            <table>
                <thead>
                    <tr>
                        <th>Node</th><th>Role</th><th class="n">Complete</th><th class="n more">Cache</th><th class="n">From cache</th><th class="n more">From owners</th>
                        <th class="n more">From upstream</th><th class="more">State</th>
                    </tr>
                </thead>
                <tbody>
                    {absent.map(owner => <tr key={owner} class="silent"><td>{owner}</td><td>owner</td><td colSpan={6}>does not answer</td></tr>)}
                    {parts.toSorted((one, other) => byName(one.node.node, other.node.node)).map(({ node, shards }) => (
                        <tr key={node.node}>
                            <td><a href={to.node(region, node.node)}>{node.node}</a></td>
                            <td>{shards.role}</td>
                            <td class="n">{complete(shards)}</td>
                            <td class="n more">{cache(shards)}</td>
                            <td class="n">{share(shards, 'cache')}</td>
                            <td class="n more">{share(shards, 'owner')}</td>
                            <td class="n more">{share(shards, 'upstream')}</td>
                            <td class="more">{state(shards)}</td>
                        </tr>
                    ))}
                </tbody>
            </table>
        </section>
    );
}

export function NodeShards({ shards }: { shards: Shards }) {
    return (
        <section class="card" aria-label="Shards">
            <h2>Shards</h2>
            <dl class="facts">
                <Fact name="Role">{shards.role}</Fact>
                <Fact name="Layout">{layout(shards)}</Fact>
                {shards.owned.length > 0 && <Fact name="Complete">{complete(shards)}</Fact>}
                <Fact name="State">{state(shards)}</Fact>
                <Fact name="Cache">{cache(shards)}</Fact>
                <Fact name="From cache">{share(shards, 'cache')}</Fact>
                <Fact name="From owners">{share(shards, 'owner')}</Fact>
                <Fact name="From its log">{share(shards, 'log')}</Fact>
                <Fact name="From upstream">{share(shards, 'upstream')}</Fact>
                <Fact name="Unavailable values">{count(shards.values.unavailable)}</Fact>
            </dl>
        </section>
    );
}
