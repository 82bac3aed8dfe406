import { useState } from 'preact/hooks';
import type { Nodes } from '../api';
import { count, duration, size } from '../format';
import { Behind, NameCell, Old } from '../parts';
import { to } from '../router';
import { byName, byTrouble, isOutdated } from '../state';

const pageSize = 100;

/** The nodes of one Orleans cluster, silent ones first. */
export function NodeTable({ region, nodes: { nodes, silent, age }, at }: { region: string; nodes: Nodes; at: number }) {
    const [limit, setLimit] = useState(pageSize);
    const sorted = nodes.toSorted((one, other) => byTrouble(one, other) || byName(one.node, other.node));
    const isOld = isOutdated(age, at);
    return (
        <>
            <Old seconds={age} since={at} />
            <table>
                <thead><tr><th>Node</th><th>State</th><th class="n">Behind</th><th class="n">Revision</th><th class="n more">Free disk</th><th class="n more">Up</th><th class="more">Version</th></tr></thead>
                <tbody>
                    {silent.map(node => <tr key={node} class="silent"><NameCell name={node} level="silent" /><td colSpan={6}>does not answer</td></tr>)}
                    {sorted.slice(0, limit).map(node => (
                        <tr key={node.node} class={isOld ? undefined : node.level}>
                            <NameCell name={node.node} level={isOld ? 'unspecified' : node.level} address={to.node(region, node.node)} />
                            <td>{isOld && 'was: '}{node.state}</td>
                            <td class="n">{node.role === 'hub' || isOld ? <span class="calm">-</span> : <Behind revisions={node.lagRevisions} seconds={node.lagSeconds} />}</td>
                            <td class="n">{count(node.revision)}</td>
                            <td class="n more">{node.freeBytes === null ? '-' : size(node.freeBytes)}</td>
                            <td class="n more">{duration(node.uptimeSeconds)}</td>
                            <td class="more">{node.version}</td>
                        </tr>
                    ))}
                </tbody>
            </table>
            {sorted.length > limit && <button type="button" class="quiet" onClick={() => setLimit(limit + pageSize)}>{count(sorted.length - limit)} more</button>}
        </>
    );
}
