using System.Net;
using Quicksilver.Hosting;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: the mode log announces at the HTTP port exactly the requests that limited refuses. Method: each request is sent in both modes,
/// with a certificate of its own whose principal may read the keys below <c>k</c> in <c>flags</c>.
/// </summary>
public sealed class LoggedHttpTests(LimitedCluster limited) : IClassFixture<LimitedCluster>
{
    private static readonly string[] s_requests =
    [
        "GET /v1/flags/k", "GET /v1/flags?prefix=k", "GET /v1/flags?watch&prefix=k", "GET /v1", "GET /access",
        "PUT /v1/flags/other", "GET /v1/flags/other", "GET /v1/secrets/k", "GET /v1/flags", "GET /v1/flags?watch", "DELETE /v1/flags/other",
        "GET /status", "GET /metrics",
    ];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_log_names_each_request_that_the_switch_refuses_and_the_switch_ends_open_watches()
    {
        await limited.QsAsync("access", "certificates", "log");
        List<(string Request, HttpClient Client, bool IsLogged)> sent = [];
        foreach (var (index, request) in s_requests.Index())
        {
            limited.AddApplication($"job{index}");
            await limited.QsAsync("access", "add", $"job{index}", "--read", "flags/k", "--open-prefix");
            var client = HubHttp.Open(limited.TransportOf($"job{index}").ForClient(_ => null));
            using var response = await SendAsync(client, request);
            Assert.Equal((request, HttpStatusCode.OK), (request, response.StatusCode));
            sent.Add((request, client, limited.Log.Has($"would be refused: The certificate of 'job{index}'")));
        }

        using var open = await SendAsync(sent[0].Client, "GET /v1/secrets?watch");
        await limited.QsAsync("access", "certificates", "limited");
        await limited.QsAsync("put", "secrets", "after-the-switch", "v");
        using var events = new MemoryStream();
        await Assert.ThrowsAsync<HttpRequestException>(() => open.Content.CopyToAsync(events, Stop).WaitAsync(Eventually.Deadline, Stop));
        Assert.Equal(-1, events.ToArray().AsSpan().IndexOf("after-the-switch"u8));

        Assert.Equal(5, sent.Count(one => !one.IsLogged));
        foreach (var (request, client, isLogged) in sent)
        {
            using (client)
            using (var response = await SendAsync(client, request))
            {
                Assert.Equal((request, isLogged), (request, !response.IsSuccessStatusCode));
            }
        }
    }

    private async Task<HttpResponseMessage> SendAsync(HttpClient client, string line)
    {
        var words = line.Split(' ');
        using var request = new HttpRequestMessage(new(words[0]), $"https://127.0.0.1:{limited.Cluster.HttpPort("hub")}{words[1]}");
        request.Content = words[0] == "PUT" ? new StringContent("v") : null;
        return await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Stop);
    }
}
