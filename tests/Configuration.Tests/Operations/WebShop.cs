// The actions, pages, hub and components that the tests of this folder call.
using System.Diagnostics;
using System.Threading.Channels;
using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Rendering;
using Microsoft.AspNetCore.Components.Web;
using Microsoft.AspNetCore.Mvc;
using Microsoft.AspNetCore.Mvc.RazorPages;
using Microsoft.AspNetCore.Razor.Hosting;
using Microsoft.AspNetCore.SignalR;
using Quicksilver.Configuration.Tests.Operations;

[assembly: RazorCompiledItem(typeof(CartPage), "mvc.1.0.razor-page", "/Pages/Cart.cshtml")]

#pragma warning disable CA1822 // The frameworks call only methods of an instance.

namespace Quicksilver.Configuration.Tests.Operations;

/// <summary>Keeps a call waiting, and records the activity in which the call runs.</summary>
public sealed class Till
{
    public TaskCompletionSource Entered { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task Payment { get; set; } = Task.CompletedTask;

    public Activity? Activity { get; private set; }

    public Task PayAsync()
    {
        Activity = Activity.Current;
        if (!Payment.IsCompleted)
        {
            Entered.TrySetResult();
        }

        return Payment;
    }
}

public sealed class CheckoutController : Controller
{
    public string Show(string? id) => $"{id}";

    public string Pay() => throw new InvalidOperationException();

    public IActionResult Refuse() => StatusCode(403);

    public string Error() => "sorry";

    [HttpGet("cart/{id}")]
    public int Cart(int id) => id;
}

[Area("Admin")]
public sealed class UsersController : Controller
{
    public string Show() => "";
}

/// <summary>What the compiler of Razor makes of a page with handlers.</summary>
[IgnoreAntiforgeryToken]
public sealed class CartPage : Page
{
    public CartPage Model => this;

    public void OnGet()
    {
    }

    public void OnPostPay() => throw new InvalidOperationException();

    public override Task ExecuteAsync() => Task.CompletedTask;
}

public sealed class ShopHub(Till till) : Hub
{
    public Task Pay() => till.PayAsync();

    public void Buy() => throw new InvalidOperationException();

    public void Refuse() => throw new HubException("Sold out.");

    public Task Upload(ChannelReader<int> numbers) => numbers.Completion;

    public ChannelReader<int> Prices() => Channel.CreateBounded<int>(1).Reader;
}

[Microsoft.AspNetCore.Components.Route("/")]
public sealed class ShopRoot : ComponentBase
{
    protected override void BuildRenderTree(RenderTreeBuilder builder)
    {
        builder.OpenComponent<Basket>(0);
        builder.AddComponentRenderMode(RenderMode.InteractiveServer);
        builder.CloseComponent();
    }
}

public sealed class Basket(Till till) : ComponentBase
{
    public const int PayButton = 1;
    public const int BuyButton = 2;
    public const int BreakMarkupButton = 3;

    private bool _isBroken;

    protected override void BuildRenderTree(RenderTreeBuilder builder)
    {
        foreach (var handler in (Func<Task>[])[Pay, Buy, () => Task.FromResult(_isBroken = true)])
        {
            builder.OpenElement(0, "button");
            builder.AddAttribute(1, "onclick", EventCallback.Factory.Create<MouseEventArgs>(this, handler));
            builder.AddContent(2, _isBroken ? throw new InvalidOperationException() : "");
            builder.CloseElement();
        }
    }

    private Task Pay() => till.PayAsync();

    private Task Buy() => throw new InvalidOperationException();
}
