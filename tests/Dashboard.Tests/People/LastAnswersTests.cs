namespace Quicksilver.Dashboard.Tests;

/// <summary>Goal: an old verdict permits only reads, and only without a new one. Method: a node that stops answering.</summary>
public sealed class LastAnswersTests
{
    [Fact]
    public async Task Last_answer_stands_in_only_for_reads_with_the_same_question()
    {
        var (stop, node) = (TestContext.Current.CancellationToken, Task.FromResult(1));
        var answers = new LastAnswers<string, int>(_ => node, TimeProvider.System);
        Assert.Equal(1, await answers.GetAsync("ada", mayBeOld: true, stop));
        node = Task.FromResult(2);
        Assert.Equal(2, await answers.GetAsync("ada", mayBeOld: true, stop));

        node = Task.FromException<int>(new IOException());
        Assert.Equal(2, await answers.GetAsync("ada", mayBeOld: true, stop));
        await Assert.ThrowsAsync<IOException>(() => answers.GetAsync("ada", mayBeOld: false, stop));
        await Assert.ThrowsAsync<IOException>(() => answers.GetAsync("bo", mayBeOld: true, stop));
    }
}
