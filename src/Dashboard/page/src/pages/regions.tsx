import { Fragment } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { get, type Level, type Nodes, type RegionSummary } from '../api';
import { count, rate } from '../format';
import { useLoaded } from '../load';
import { Behind, Failure, LevelMark, NameCell, Old } from '../parts';
import { to } from '../router';
import { byName, byTrouble, silence } from '../state';
import { furtherFaultOf } from '../topology/states';
import { NodeTable } from './nodes';

const pageSize = 20;

const kinds: [Level, string][] = [['failed', 'failed'], ['silent', 'silent'], ['attention', 'with warnings'], ['ok', 'healthy']];

interface Placed {
    region: RegionSummary;
    depth: number;
}

/** Each region below the one that it pulls from; siblings by trouble. */
function asTree(regions: RegionSummary[]): Placed[] {
    const names = new Set(regions.map(region => region.region));
    const below = Map.groupBy(regions, region => region.upstream !== null && region.upstream !== region.region && names.has(region.upstream) ? region.upstream : '');
    const placed: Placed[] = [];
    const seen = new Set<string>();
    const add = (upstream: string, depth: number) => {
        for (const region of below.get(upstream) ?? []) {
            if (!seen.has(region.region)) {
                seen.add(region.region);
                placed.push({ region, depth });
                add(region.region, depth + 1);
            }
        }
    };
    add('', 0);

    // While upstreams change, two regions can name each other.
    return [...placed, ...regions.filter(region => !seen.has(region.region)).map(region => ({ region, depth: 0 }))];
}

export function Regions({ regions, hub }: { regions: RegionSummary[]; hub: string | null }) {
    const [text, setText] = useState('');
    const [only, setOnly] = useState<Level | null>(null);
    const [tree, setTree] = useState(false);
    const [limit, setLimit] = useState(pageSize);
    const [open, setOpen] = useState<ReadonlySet<string>>(new Set());
    const found = useMemo(() => {
        const sorted = regions.toSorted((one, other) => byTrouble(one, other) || byName(one.region, other.region))
            .filter(region => region.region.includes(text.trim().toLowerCase()) && (only === null || region.level === only));
        return tree ? asTree(sorted) : sorted.map(region => ({ region, depth: 0 }));
    }, [regions, text, only, tree]);
    const toggle = (region: string) => {
        const next = new Set(open);
        if (!next.delete(region)) {
            next.add(region);
        }

        setOpen(next);
    };
    return (
        <section class="card" aria-labelledby="regions">
            <div class="bar">
                <h2 id="regions">{count(regions.length)} {regions.length === 1 ? 'region' : 'regions'}</h2>
                {regions.length > 5 && kinds.map(([level, word]) => {
                    const many = regions.filter(region => region.level === level).length;
                    return many > 0 && (
                        <button key={level} type="button" class="chip" aria-pressed={only === level} onClick={() => setOnly(only === level ? null : level)}>
                            <LevelMark level={level} />{count(many)} {word}
                        </button>
                    );
                })}
                <span class="grow" />
                {regions.length > 5 && <input type="search" aria-label="Find a region" placeholder="Find a region" value={text} onInput={event => setText(event.currentTarget.value)} />}
                <button type="button" class="chip" aria-pressed={tree} onClick={() => setTree(!tree)}>As a tree</button>
            </div>
            <table class="regions">
                <thead><tr><th>Region</th><th>State</th><th class="n">Behind</th><th class="n more">Reads/s</th><th class="n">Nodes</th><th class="more">Pulls from</th></tr></thead>
                <tbody>
                    {tree && hub !== null && <tr><th scope="row"><a href="#/hub">{hub}</a></th><td colSpan={5}>the hub</td></tr>}
                    {found.slice(0, limit).map(({ region, depth }) => (
                        <Fragment key={region.region}>
                            <Row region={region} depth={tree && hub !== null ? depth + 1 : depth} isOpen={open.has(region.region)} toggle={toggle} />
                            {open.has(region.region) && <tr class="inside"><td colSpan={6}><Inside region={region.region} /></td></tr>}
                        </Fragment>
                    ))}
                </tbody>
            </table>
            {found.length === 0 && <p class="none">No region matches.</p>}
            {found.length > limit && <button type="button" class="quiet" onClick={() => setLimit(limit + 10 * pageSize)}>{count(found.length - limit)} more: show the next {Math.min(found.length - limit, 10 * pageSize)}</button>}
        </section>
    );
}

function Row({ region, depth, isOpen, toggle }: { region: RegionSummary; depth: number; isOpen: boolean; toggle: (region: string) => void }) {
    const name = region.region;
    const fault = furtherFaultOf(region);
    return (
        <tr class={region.level}>
            <NameCell name={name} level={region.level} address={to.region(name)} depth={depth}>
                <button type="button" class="fold" aria-expanded={isOpen} aria-label={`Nodes of ${name}`} onClick={() => toggle(name)} />
            </NameCell>
            <td>
                {region.state}{fault !== null && `, ${fault}`} {region.level !== 'silent' && <Old seconds={region.age + silence.value} />}
            </td>
            <td class="n"><Behind revisions={region.lagRevisions} seconds={region.lag} /></td>
            <td class="n more">{region.level === 'silent' ? 'not known' : rate(region.readsPerSecond)}</td>
            <td class="n">{region.level === 'silent' ? 'not known' : region.silentNodes > 0 ? <span class="bad">{region.nodes} of {region.nodes + region.silentNodes}</span> : region.nodes}</td>
            <td class="more">{region.upstream ?? '-'}</td>
        </tr>
    );
}

function Inside({ region }: { region: string }) {
    const { value, at, problem } = useLoaded(stop => get<Nodes>(`api/regions/${region}`, stop), [region], 2);
    return value === null ? problem ? <Failure problem={problem} /> : <p class="none">Asking {region} …</p> : <NodeTable region={region} nodes={value} at={at} />;
}
