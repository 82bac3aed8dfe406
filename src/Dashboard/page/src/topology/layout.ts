// Decides which regions the picture draws one by one, and which it draws as a group.
import type { RegionSummary } from '../api';
import { byName, byTrouble } from '../state';

/** One region with the branches that pull from it, or several regions that are in the same state. */
export interface Branch {
    key: string;
    regions: RegionSummary[];
    below: Branch[];
    /** True for a group that has no room for the names of its regions. */
    isCompact?: boolean;
}

/** A cluster of up to this many regions is drawn without groups. */
const maxUngrouped = 8;

/** A cluster of up to this many regions names all of them. A larger one names only those of small groups with a fault. */
const maxNamed = 40;
const maxNamedFaults = 12;

/** Regions with the same fault are drawn one by one up to this number. */
const maxAlike = 3;

/** For each level of the tree, how many regions are drawn with the branches below them. The others join the groups. */
const maxRelays = [10, 3];

type Children = Map<string | null, RegionSummary[]>;

/** The branches that pull from the hub. Each region is in exactly one branch of the tree. */
export function layOut(regions: RegionSummary[]): Branch[] {
    const upstreams = new Map(regions.map(region => [region.region, region.upstream]));
    const children = Map.groupBy(regions, region => parentOf(region.region, upstreams));
    return branchesBelow(null, children, 0, regions.length);
}

/** Null stands for the hub. It is also the parent of regions that name each other, as they can while upstreams change. */
function parentOf(name: string, upstreams: Map<string, string | null>): string | null {
    const parent = upstreams.get(name) ?? null;
    const passed = new Set<string>();
    for (let above = parent; above !== null && !passed.has(above); above = upstreams.get(above) ?? null) {
        passed.add(above);
    }

    return parent !== null && upstreams.has(parent) && !passed.has(name) ? parent : null;
}

function withDescendants(region: RegionSummary, children: Children): RegionSummary[] {
    return [region, ...(children.get(region.region) ?? []).flatMap(child => withDescendants(child, children))];
}

/** If there are too many relays to draw all, this keeps only a few that lead to the worst faults. */
function drawnRelays(relays: RegionSummary[], children: Children, limit: number): RegionSummary[] {
    if (relays.length <= limit) {
        return relays;
    }

    return relays.map(relay => ({ relay, level: withDescendants(relay, children).toSorted(byTrouble)[0]!.level }))
        .filter(({ level }) => level !== 'ok').toSorted(byTrouble).slice(0, Math.min(limit, maxAlike)).map(({ relay }) => relay);
}

function branchesBelow(parent: string | null, children: Children, depth: number, total: number): Branch[] {
    const direct = children.get(parent) ?? [];
    const relays = drawnRelays(direct.filter(region => children.has(region.region)), children, maxRelays[depth] ?? 0);
    const singles: Branch[] = relays.map(relay => ({
        key: relay.region, regions: [relay], below: branchesBelow(relay.region, children, depth + 1, total),
    }));

    const groups: Branch[] = [];
    const others = direct.filter(region => !relays.includes(region)).flatMap(region => withDescendants(region, children));
    for (const [key, alike] of Map.groupBy(others, region => `${region.level} ${region.faults[0]?.kind}`)) {
        const isHealthy = alike[0]!.level === 'ok';
        if (total > maxUngrouped && alike.length > (isHealthy ? 1 : maxAlike)) {
            groups.push({ key, regions: alike, below: [], isCompact: total > maxNamed && (isHealthy || alike.length > maxNamedFaults) });
        } else {
            singles.push(...alike.map(region => ({ key: region.region, regions: [region], below: [] })));
        }
    }

    // Regions are sorted by name, so that a region keeps its place when it fails.
    singles.sort((one, other) => byName(one.key, other.key));
    groups.sort((one, other) => byTrouble(one.regions[0]!, other.regions[0]!));
    return [...singles, ...groups];
}
