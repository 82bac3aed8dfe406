using System.Globalization;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing.Checkers;

/// <summary>
/// A job that writes versions of a list. Each line of its input is <c>VERSION HOLD SECONDS</c>, with a deadline in seconds. It holds after
/// the <c>first</c> or the <c>last</c> part until it reads another line, and then prints the outcome.
/// </summary>
internal static class ListJobProgram
{
    public static async Task RunAsync(IKeyspace keyspace, VersionedList list)
    {
        while (Console.ReadLine()?.Split(' ') is [var version, var hold, var seconds])
        {
            var holds = 0;
            var options = new WriteOptions
            {
                Deadline = TimeSpan.FromSeconds(int.Parse(seconds, CultureInfo.InvariantCulture)),
                OnUploaded = uploaded =>
                {
                    if ((hold == "first" || (hold == "last" && uploaded == list.Keys)) && Interlocked.Increment(ref holds) == 1)
                    {
                        Console.WriteLine($"held {version}.");
                        _ = Console.ReadLine() ?? throw new InvalidOperationException("The test has ended.");
                    }
                },
            };
            try
            {
                var result = await keyspace.CommitAsync([], list.ChangesOf(int.Parse(version, CultureInfo.InvariantCulture)), options);
                Console.WriteLine($"ended {version} {result.Status} {result.Revision.Value}");
            }
            catch (QuicksilverException e)
            {
                Console.WriteLine($"ended {version} {e.Outcome} 0 {e.Message.ReplaceLineEndings(" ")}");
            }
        }
    }
}
