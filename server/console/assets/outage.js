// Keeps the banner of an outage current while a page is open and in view.
'use strict';

{
  const interval = 5000;
  const url = new URL('../outage', document.currentScript.src); // a proxy may add a prefix
  const place = document.getElementById('outage');
  const silent = '<p><strong>This node does not answer.</strong> The page may be out of date.</p>';
  let shown = place.innerHTML;
  let asking = false;

  const ask = async () => {
    const answer = await fetch(url, { redirect: 'error', signal: AbortSignal.timeout(2 * interval) });
    return answer.ok ? answer.text() : silent;
  };

  const refresh = async () => {
    if (document.hidden || asking) return;
    asking = true;
    const banner = await ask().catch(() => silent);
    asking = false;
    if (banner !== shown) place.innerHTML = shown = banner; // a screen reader announces each change
  };

  setInterval(refresh, interval);
  document.addEventListener('visibilitychange', refresh);
}
