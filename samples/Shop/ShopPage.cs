using System.Globalization;
using System.Net;

namespace Quicksilver.Samples.Shop;

/// <summary>The only page. It fetches itself every second, so that changes show without a reload.</summary>
internal static class ShopPage
{
    public static string Render(ShopSettings settings, string user, string button) => $$"""
        <!doctype html>
        <html lang="en">
        <meta name="viewport" content="width=device-width, initial-scale=1">
        <title>Shop</title>
        <link rel="icon" href="data:,">
        <style>
          body { font: 18px/1.5 system-ui, sans-serif; max-width: 36rem; margin: 4rem auto; padding: 0 1rem; }
          button { font: inherit; padding: .5rem 1.5rem; }
        </style>
        <main>
          <div id="offer">
            <h1>{{WebUtility.HtmlEncode(settings.Banner)}}</h1>
            <p>{{settings.Price.ToString("0.00", CultureInfo.InvariantCulture)}} EUR</p>
            <p><button>{{WebUtility.HtmlEncode(button)}}</button></p>
          </div>
          <p id="stock"></p>
          <form action="/sign-in"><label>Sign in as <input name="user" required value="{{WebUtility.HtmlEncode(user)}}"></label></form>
        </main>
        <script>
          async function refresh() {
            try {
              const page = new DOMParser().parseFromString(await (await fetch(location.href)).text(), 'text/html');
              const offer = page.getElementById('offer');
              if (!offer.isEqualNode(document.getElementById('offer'))) document.getElementById('offer').replaceWith(offer);
              const stock = await fetch('/stock');
              document.getElementById('stock').textContent = stock.ok ? await stock.text() : 'No warehouse answers';
            } finally {
              setTimeout(refresh, 1000);
            }
          }
          refresh();
        </script>
        </html>
        """;
}
