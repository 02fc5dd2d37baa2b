async function ask(request) {
  const response = await fetch(process.env.STORE_URL, { method: 'POST', body: JSON.stringify(request) });
  return await response.json();
}

export default {
  read: async (name) => (await ask({ name })).record,
  replace: async (name, expected, record) => (await ask({ name, expected, record })).isReplaced,
};
