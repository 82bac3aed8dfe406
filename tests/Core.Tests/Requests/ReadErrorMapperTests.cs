using Quicksilver.Model;

namespace Quicksilver.Core.Tests;

/// <summary>Goal: whoever hears that a read failed hears what to do next. Method: every status, with and without what the node says of it.</summary>
public sealed class ReadErrorMapperTests
{
    public static TheoryData<string> Failures => [.. Enum.GetNames<ReadStatus>().Except([nameof(ReadStatus.Unspecified), nameof(ReadStatus.Ok)])];

    [Theory]
    [MemberData(nameof(Failures))]
    public void Every_failure_of_a_read_says_what_to_do_next_and_is_no_write(string name)
    {
        var status = Enum.Parse<ReadStatus>(name);
        foreach (var problem in new[] { null, "It is so.", "it is so" })
        {
            var e = ReadErrorMapper.ToException(status, default, problem, "flags");
            Assert.Equal((WriteOutcome.NotAWrite, (OperationId?)null), (e.Outcome, e.OperationId));
            Assert.Matches(@"\. (Retry|Create|Check|Correct|Configure|Read|Get) [^.].*\.$", e.Message);
            Assert.DoesNotContain("..", e.Message, StringComparison.Ordinal);
        }
    }
}
