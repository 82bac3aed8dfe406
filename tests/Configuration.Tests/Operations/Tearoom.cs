// Code that throws, in a namespace of its own: exceptions that stay within the namespaces of Quicksilver are not counted.
using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Rendering;
using Microsoft.AspNetCore.Components.Web;
using Microsoft.AspNetCore.SignalR;

#pragma warning disable CA1822 // The frameworks call only methods of an instance.

namespace Tearoom;

public sealed class PriceHub : Hub
{
    public async IAsyncEnumerable<int> Prices()
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        yield return Array.Empty<int>().First();
    }
}

[Route("/tea")]
public sealed class TeaPage : ComponentBase
{
    protected override void BuildRenderTree(RenderTreeBuilder builder)
    {
        builder.OpenComponent<Pot>(0);
        builder.AddComponentRenderMode(new InteractiveServerRenderMode(prerender: false));
        builder.CloseComponent();
    }
}

public sealed class Pot : ComponentBase
{
    protected override void BuildRenderTree(RenderTreeBuilder builder) => throw new InvalidOperationException("secret");
}

/// <summary>Each method throws, and <see cref="HandleAsync"/> handles that after two awaits.</summary>
internal static class Kitchen
{
    public static async Task HandleAsync(Func<Task> work)
    {
        try
        {
            await Task.Run(async () => await work());
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The request succeeds.
        }
    }

    public static Task Throw() => throw new InvalidOperationException("secret");

    public static Task Parse() => Task.FromResult(Guid.Parse("secret"));

    public static Task Generic<T>() => throw new InvalidOperationException();

    public static Task Lambda() => Task.Run(async () =>
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        throw new InvalidOperationException();
    });

    public static Task Local()
    {
        static Task Boil() => throw new InvalidOperationException();
        return Boil();
    }

    public static Task Cancel() => throw new TaskCanceledException();

    public static Task TimeOut() => throw new TaskCanceledException("", new TimeoutException());
}
