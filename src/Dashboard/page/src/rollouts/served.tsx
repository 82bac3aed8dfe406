// The regions that do not serve what their ring has.
import { regionsOf } from '../live';
import type { Rollout, ServedRegion } from '../rollouts';

/** @param ring From 1; 0 for the stable copy; undefined for all regions. */
export const exceptionsOf = (of: Rollout, ring?: number): ServedRegion[] =>
    of.regions?.filter(one => one.serves !== 'current' && (ring === undefined || one.ring === ring)) ?? [];

/** A sentence for each kind, the worst first. */
export function sentencesOf(regions: ServedRegion[]): string[] {
    return (['takenBack', 'old', 'unknown'] as const).flatMap(kind => {
        const some = regions.filter(one => one.serves === kind);
        const who = regionsOf(some.map(one => ({ name: one.region, state: one.state })), true);
        const serve = some.length === 1 ? 'serves' : 'serve';
        return some.length === 0 ? [] : {
            takenBack: `${who} still ${serve} the change that was taken back.`,
            old: `${who} still ${serve} older values.`,
            unknown: `It is not known what ${who} ${serve}.`,
        }[kind];
    });
}

/** For a rollout as a whole. */
export const exceptionsIn = (of: Rollout): string[] =>
    of.regions === null ? ['It is not known what the regions serve.'] : sentencesOf(exceptionsOf(of));
