using System.Collections.Concurrent;
using Quicksilver.Testing;

namespace Quicksilver.Simulation.Members;

/// <summary>
/// Goal: in hubs of one to five members, a term has one vote per member and one leader, no acknowledged write is lost, any connected majority elects a leader, and
/// every approved node becomes a voter. Method: seeded histories of the product's lifecycle, formation and rules, over a simulated Raft on virtual time.
/// </summary>
public sealed class MemberSimulationTests
{
    private static readonly string[] s_mustHappen =
    [
        .. Enumerable.Range(1, 5).Select(size => $"members {size}"),
        .. new[] { "Form", "SetJoining", "SetBehind", "SetCommitted", "SetMembers", "InstallSnapshot", "a page", "BeginLog", "half of Archive", "Archive" }
            .Select(action => $"crash after {action}"),
        "Opening -> Forming", "Opening -> AwaitingApproval", "Opening -> Copying", "Opening -> Learner", "Opening -> Voter", "Opening -> AwaitingRepair",
        "Forming -> Voter", "Forming -> AwaitingApproval", "AwaitingApproval -> Copying", "AwaitingApproval -> AwaitingRepair", "Copying -> AwaitingApproval",
        "Copying -> Learner", "Copying -> Voter", "Copying -> Removed", "Learner -> Voter", "Learner -> Copying", "Voter -> Copying", "Voter -> Removed",
        "AwaitingRepair -> Removed", "AwaitingRepair -> AwaitingApproval", "Removed -> AwaitingApproval",
        "Approve Append", "Promote Append", "Remove Append", "Remove Rejected", "Remove Resign", "Transfer Resign",
    ];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Histories_of_the_members_keep_every_promise() => await RunAsync(1, 600);

    /// <summary>From the first seed on, because a thousand others may lack a rare transition.</summary>
    [Fact(Explicit = true)]
    public async Task Many_histories_keep_every_promise() => await RunAsync(1, 1_000 * Soak.Rounds(100));

    private static async Task RunAsync(int first, int count)
    {
        var counts = new ConcurrentDictionary<string, int>();
        var wrong = new ConcurrentQueue<string>();
        await Parallel.ForEachAsync(Enumerable.Range(first, count).TakeWhile(_ => wrong.Count < 10), Stop, (seed, _) =>
        {
            var world = MemberSimulation.Run(seed).World;
            if (world.Wrong is [var what, ..])
            {
                wrong.Enqueue($"Seed {seed}: {what}. {Replay.Command(seed, nameof(One_history_of_the_members_is_told))}");
            }

            foreach (var (name, times) in world.Counts)
            {
                counts.AddOrUpdate(name, times, (_, before) => before + times);
            }

            return ValueTask.CompletedTask;
        });
        Assert.True(wrong.IsEmpty, string.Join('\n', wrong));

        // Histories in which nothing happens prove nothing.
        TestContext.Current.TestOutputHelper?.WriteLine(string.Join('\n', counts.OrderBy(pair => pair.Key, StringComparer.Ordinal).Select(pair => $"{pair.Key}: {pair.Value}")));
        Assert.Empty(s_mustHappen.Except(counts.Keys));
    }

    /// <param name="first">A history that finds it. When histories change, another of those behind it does.</param>
    [Theory]
    [InlineData((int)Plant.LearnerGrantsNoVote, 9, "no write")]
    [InlineData((int)Plant.LearnerForgetsAtRestart, 9, "no write")]
    [InlineData((int)Plant.SnapshotOnly, 3, "became a voter")]
    [InlineData((int)Plant.NoSecondSnapshot, 91, "became a voter")]
    [InlineData((int)Plant.AnswersOnlyOnce, 112, "lost nothing")]
    [InlineData((int)Plant.VotesOnlyForKnown, 479, "no write")]
    [InlineData((int)Plant.MedianOfAnswers, 21_796, "without the committed entry")]
    [InlineData((int)Plant.NoBehindMark, 5_416, "unlike the others")]
    [InlineData((int)Plant.KeepsCommitToItself, 2_974, "no write")]
    [InlineData((int)Plant.IgnoresItsRemoval, 22_173, "committed entry")]
    [InlineData((int)Plant.IgnoresTermOfPreVote, 36_935, "no write")]
    public void A_planted_bug_is_found(int plant, int first, string symptom)
    {
        var (seed, what) = Enumerable.Range(first, 100_000)
            .Select(seed => (Seed: seed, What: MemberSimulation.Run(seed, (Plant)plant).World.Wrong.FirstOrDefault()))
            .FirstOrDefault(history => history.What?.Contains(symptom, StringComparison.Ordinal) == true);
        Assert.True(seed > 0, $"{(Plant)plant} was not found by the seeds from {first} on.");
        Assert.Empty(MemberSimulation.Run(seed).World.Wrong);
        TestContext.Current.TestOutputHelper?.WriteLine($"{(Plant)plant} was found by seed {seed}: {what}");
    }

    /// <summary>Replays a seed with everything that happens in it.</summary>
    [Fact(Explicit = true)]
    public void One_history_of_the_members_is_told()
    {
        var text = new StringWriter();
        var (world, hash) = MemberSimulation.Run(Replay.Seed, Plant.None, text);
        TestContext.Current.TestOutputHelper?.WriteLine($"{text}\n{Replay.HashLine}{hash}");
        Assert.Empty(world.Wrong);
    }
}
