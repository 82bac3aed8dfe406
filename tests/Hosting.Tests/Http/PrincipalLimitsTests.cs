using System.Text;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Api;
using Quicksilver.Model;

namespace Quicksilver.Hosting.Tests;

/// <summary>Goal: a principal that sends too much is told so, and nobody else notices. Method: requests that are held.</summary>
public sealed class PrincipalLimitsTests
{
    [Fact]
    public void One_with_all_his_requests_on_their_way_is_refused_alone_until_one_ends()
    {
        Assert.True(AccessRule.TryParse(Encoding.UTF8.GetBytes("write flags\ncalls 2\n"), out var rule, out _));
        var limits = new PrincipalLimits(TimeProvider.System);
        using var first = limits.Take("busy", rule, writes: 1);
        var second = limits.Take("busy", rule, writes: 1);
        var e = Assert.Throws<QuicksilverException>(() => limits.Take("busy", rule, writes: 1));
        Assert.Equal((QuicksilverErrorCode.Overloaded, WriteOutcome.NotCommitted, (TimeSpan?)TimeSpan.FromSeconds(1)), (e.Code, e.Outcome, e.RetryAfter));
        using var other = limits.Take("other", rule, writes: 1);
        second.Dispose();
        using var next = limits.Take("busy", rule, writes: 1);
    }

    [Fact]
    public void Watches_have_a_limit_of_their_own_unless_the_principal_has_one_for_all_requests()
    {
        var limits = new PrincipalLimits(TimeProvider.System);
        PrincipalLimits.Admission Watch(string principal, AccessRule? rule = null)
        {
            var admission = limits.Take(principal, rule, writes: 0);
            admission.CountAsWatch();
            return admission;
        }

        var watches = Enumerable.Range(0, 8_192).Select(_ => Watch("web")).ToList();
        using var request = limits.Take("web", null, writes: 0);
        Assert.Contains("8192 watches", Assert.Throws<QuicksilverException>(() => request.CountAsWatch()).Message, StringComparison.Ordinal);
        watches[0].Dispose();
        request.CountAsWatch();

        var rule = new AccessRule { MaxCalls = 1 };
        using var only = Watch("small", rule);
        Assert.Throws<QuicksilverException>(() => Watch("small", rule));
    }

    [Fact]
    public void Second_streams_get_only_half_of_a_limit()
    {
        var (limits, rule) = (new PrincipalLimits(TimeProvider.System), new AccessRule { MaxCalls = 2 });
        using var accepted = limits.Take("web", rule, writes: 0);
        accepted.CountAsWatch(isSecond: true);

        using var further = limits.Take("web", rule, writes: 0);
        Assert.Throws<QuicksilverException>(() => further.CountAsWatch(isSecond: true));
        further.CountAsWatch();
    }

    [Fact]
    public void Each_write_of_a_merged_call_counts()
    {
        var (time, rule) = (new FakeTimeProvider(), new AccessRule { MaxWrites = 10 });
        var limits = new PrincipalLimits(time);
        int Admitted(int writes)
        {
            using var admission = limits.Take("web", rule, writes);
            return admission.Limited?.Admitted ?? writes;
        }

        Assert.Equal([4, 6], [Admitted(4), Admitted(2_000)]);
        var e = Assert.Throws<QuicksilverException>(() => Admitted(2_000));
        Assert.Equal((QuicksilverErrorCode.Overloaded, (TimeSpan?)TimeSpan.FromSeconds(0.1)), (e.Code, e.RetryAfter));
        Assert.Equal(0, Admitted(0));
        time.Advance(TimeSpan.FromSeconds(0.5));
        Assert.Equal(5, Admitted(2_000));

        // No more than the writes of one second are saved up.
        time.Advance(TimeSpan.FromHours(1));
        Assert.Equal(10, Admitted(2_000));
    }
}
