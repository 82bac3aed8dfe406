import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { pause, type Problem } from '../api';
import type { KeyId } from '../bytes';
import { events, visible } from '../events';
import { count } from '../format';
import { type Answer, type RegionState, type Survey, survey, verdict } from '../keys/survey';
import { Badge, type Tone } from '../look';
import { asProblem, Failure, NameCell } from '../parts';
import { to } from '../router';
import { byName } from '../state';

const pageSize = 20;

/** While a region is behind, the regions are asked again after pauses that double up to this. */
const maxPauseSeconds = 30;

const looks: Record<RegionState, { rank: number; tone: Tone; word: string }> = {
    unknown: { rank: 0, tone: 'silent', word: 'Not known' },
    behind: { rank: 1, tone: 'attention', word: 'Behind' },
    current: { rank: 2, tone: 'ok', word: 'Up to date' },
};

async function runSurvey(id: KeyId, subject: Pick<Survey, 'keyspace' | 'revision' | 'exists'>, stop: AbortSignal): Promise<void> {
    const found = new Map<string, Answer>();
    let isComplete = false;
    survey.value = { ...subject, answers: [], isComplete };
    for (let seconds = 0.5; !stop.aborted; seconds = Math.min(maxPauseSeconds, 2 * seconds)) {
        for await (const event of events(`api/everywhere/${subject.keyspace}/${id}`, stop)) {
            stop.throwIfAborted();
            if (event.event === 'end') {
                isComplete = true;
            } else {
                const answer = JSON.parse(event.data) as Answer;
                found.set(answer.region, answer);
            }

            survey.value = { ...subject, answers: [...found.values()], isComplete };
        }

        if (isComplete && verdict.value?.behind.length === 0) {
            return;
        }

        await pause(seconds, stop);
        await visible(stop);
    }
}

interface EverywhereProps {
    keyspace: string;
    id: KeyId;

    /** Of the key as the page shows it; 0 if it does not exist. */
    revision: number;

    /** Of the last write of this page; 0 for none. */
    saved: number;
}

/** Is my change everywhere? Asks each region what it serves of a key now. */
export function Everywhere({ keyspace, id, revision: shown, saved }: EverywhereProps) {
    const [problem, setProblem] = useState<Problem | null>(null);
    const [all, setAll] = useState(false);
    const owner = useRef<AbortController | null>(null);
    const [revision, exists] = [Math.max(shown, saved), shown > 0];
    const ask = () => {
        owner.current?.abort();
        const { signal } = owner.current = new AbortController();
        setProblem(null);
        runSurvey(id, { keyspace, revision, exists }, signal).catch((error: unknown) => {
            if (!signal.aborted) {
                survey.value = null;
                setProblem(asProblem(error));
            }
        });
    };

    // Any change of the key outdates the answers. Only the user's own starts a new survey, because a key may change very often.
    useLayoutEffect(() => {
        if (saved > 0 && saved === revision) {
            ask();
        }

        return () => {
            owner.current?.abort();
            survey.value = null;
        };
    }, [revision, exists, saved]);

    const result = verdict.value?.revision === revision ? verdict.value : null;

    // The rows appear together and keep their places. Only a list that is cut short puts the problems first.
    const regions = result?.isComplete ? result.regions : [];
    const rank = (state: RegionState) => regions.length > pageSize ? looks[state].rank : 0;
    const sorted = regions.toSorted((one, other) => rank(one.state) - rank(other.state) || byName(one.region, other.region));
    return (
        <section class="everywhere card" aria-labelledby="everywhere">
            <div class="bar">
                <h2 id="everywhere">In every region</h2><span class="grow" />
                <button type="button" class="quiet" onClick={ask}>{result === null ? 'Ask them' : 'Ask again'}</button>
            </div>
            <Failure problem={problem} />
            <p role="status">{result === null ? <Badge>Not asked yet</Badge> : <Total of={result} />}</p>
            {sorted.length > 0 && (
                <table>
                    <tbody>
                        {sorted.slice(0, all ? sorted.length : pageSize).map(one => <Region key={one.region} of={one} />)}
                    </tbody>
                </table>
            )}
            {sorted.length > pageSize && <button type="button" class="quiet" aria-expanded={all} onClick={() => setAll(!all)}>{all ? 'Show fewer' : `Show all ${count(sorted.length)}`}</button>}
        </section>
    );
}

function Total({ of }: { of: NonNullable<typeof verdict.value> }) {
    if (!of.isComplete) {
        return <Badge tone="active">Asking … {count(of.regions.length)} so far</Badge>;
    }

    if (of.regions.every(region => region.state === 'unknown')) {
        return <Badge tone="silent">Not known without the hub</Badge>;
    }

    const current = of.regions.filter(region => region.state === 'current').length;
    return <Badge tone={of.isConfirmed ? 'ok' : 'attention'}>{count(current)} of {count(of.regions.length)} up to date</Badge>;
}

function Region({ of }: { of: Answer & { state: RegionState } }) {
    const { tone, word } = looks[of.state];
    return (
        <tr>
            <NameCell name={of.region} address={to.region(of.region)} />
            <td>
                {!of.problem && <small>{of.revision === null ? 'no such key' : count(of.revision)} </small>}
                <Badge tone={tone}>{word}</Badge>
                {of.problem && <details><summary>{of.state === 'current' ? 'By its last report' : 'Why'}</summary>{of.problem}</details>}
            </td>
        </tr>
    );
}
