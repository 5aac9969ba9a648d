// Pages are complete without this file. It adds keys and the local time, and keeps pages that change
// by themselves quiet.
'use strict';

// The node writes and reads times in the zone of this cookie. A page in another zone is loaded again.
{
  const offset = String(-new Date().getTimezoneOffset());
  const cookie = `balsa-zone=${Intl.DateTimeFormat().resolvedOptions().timeZone}:${offset}`;
  const isSet = () => document.cookie.split('; ').includes(cookie);
  if (!isSet()) {
    document.cookie = `${cookie}; path=/; max-age=31536000; samesite=lax`;
    if (isSet() && (document.body.dataset.offset ?? offset) !== offset) location.reload();
  }
}

const isTyping = (element) => element.closest('input, textarea, select') !== null;

document.addEventListener('keydown', (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey || isTyping(event.target)) return;
  if (event.key === '/') {
    const field = document.querySelector('[data-search]');
    if (!field) return;
    event.preventDefault();
    field.focus();
    field.select();
  } else if (event.key === 'Escape') {
    document.querySelector('#detail .close')?.click();
  } else if (event.key === 'j' || event.key === 'k') { // the next message, or the one before
    const links = [...document.querySelectorAll('.messages .value a')];
    const open = links.findIndex((link) => link.closest('tr').classList.contains('on'));
    const next = links[open < 0 ? 0 : open + (event.key === 'j' ? 1 : -1)];
    next?.click();
    next?.scrollIntoView({ block: 'nearest' });
  }
});

if (matchMedia('(hover: hover)').matches) { // there is a keyboard
  for (const field of document.querySelectorAll('[data-search]')) field.placeholder += '  /';
}

document.addEventListener('click', (event) => {
  const row = event.target.closest('.messages tbody tr');
  if (row && event.target.closest('.value a')) {
    document.querySelector('.messages tr.on')?.classList.remove('on');
    row.classList.add('on');
  } else if (row && !event.target.closest('a, button') && getSelection().isCollapsed) {
    row.querySelector('.value a')?.click();
  }
  if (event.target.closest('.stop')) {
    const more = document.getElementById('more');
    htmx.trigger(more, 'htmx:abort');
    more.classList.add('stopped');
  }
});

// A page in the background asks for nothing, and a node that is down is asked again after a while.
const askAgain = (element) => element.isConnected && htmx.trigger(element, 'again');

document.addEventListener('htmx:beforeRequest', (event) => {
  const element = event.detail.elt;
  if (!document.hidden || !element.matches('[data-poll]')) return;
  event.preventDefault();
  document.addEventListener('visibilitychange', () => askAgain(element), { once: true });
});

for (const failure of ['htmx:responseError', 'htmx:sendError', 'htmx:timeout']) {
  document.addEventListener(failure, (event) => {
    const element = event.detail.elt;
    document.body.classList.add('offline');
    if (element.matches('[data-poll]')) setTimeout(askAgain, 3000, element);
  });
}

const maxRows = 1000; // of a live page

document.addEventListener('htmx:afterSwap', (event) => {
  const detail = document.querySelector('#detail.open');
  if (event.target === detail) detail.scrollIntoView({ block: innerWidth <= 700 ? 'start' : 'nearest' });
  document.body.classList.remove('offline');
  const parts = document.querySelectorAll('#live ~ tbody');
  let rows = 0;
  for (const part of parts) {
    if (rows > maxRows) part.remove();
    rows += part.rows.length;
  }
});
