// Sends the pasted staff list to the reader of `jeton user sync`, and shows its question.
import { api, ApiError } from "./api.js";
import { $, $$, message } from "./dom.js";

const questionsBox = () => $("#staff-questions");

/** The value of the choice that no candidate says who has left. */
const NONE = "none";

/** A function for each question so far, which adds its answer to a request. */
let answers = [];

export function forgetQuestions() {
  answers = [];
  questionsBox().replaceChildren();
  $("#staff-ask-again").hidden = true;
}

/** The first line of the list that the questions are about. */
let header;

/** Forgets the questions if `table` has other columns. A corrected row leaves the answers valid. */
export function followTable(table) {
  const [firstLine] = table.trimStart().split("\n", 1);
  if (firstLine !== header) forgetQuestions();
  header = firstLine;
}

/** Returns the accounts of the list in `form`. Throws an error if the list raises a question. */
export async function readStaff(form) {
  const request = { table: form.staff.value, drop_domain: form.domain.checked, with_rows: true, leaving_date_columns: [], ignore_columns: [] };
  if (form.column.value.trim()) request.user_column = form.column.value.trim();
  for (const answer of answers) answer(request);
  const result = await api("POST", "staff-tables", request);
  if (!result.refusal) return result;

  const ofType = (...types) => result.questions.filter(({ question_type: type }) => types.includes(type));
  const hints = [];
  if (ofType("domain").length) hints.push('if your VPN users have no domain, select "Read anna@example.com and CORP\\anna as anna"');
  for (const question of ofType("header")) askAboutHeader(question);
  for (const question of ofType("user")) askAboutUsers(question);
  askAboutLeavers(ofType("status", "leaving_date"));
  $("#staff-ask-again").hidden = answers.length === 0;
  if (result.questions.length > hints.length) hints.push("answer the question below");
  throw new ApiError(result.refusal, hints.join(", and ") || "correct the table");
}

function askAboutHeader({ values: [line] }) {
  const select = choice(questionsBox(), `Is the first line, "${line}", a user?`, [["user", "Yes"], ["header", "No, it is a header"]]);
  answers.push((request) => Object.assign(request, select.value === "user" ? { no_header: true } : { user_column: line }));
}

function askAboutUsers({ values }) {
  const select = choice(questionsBox(), "Which column contains the VPN user names?", values.filter(Boolean).map((name) => [name, name]));
  answers.push((request) => Object.assign(request, { user_column: select.value }));
}

/** Asks which of the `candidates` says who has left, and then what its values mean. */
function askAboutLeavers(candidates) {
  if (candidates.length === 0) return;
  const isDate = ({ question_type: type }) => type === "leaving_date";
  const describe = (candidate) => (isDate(candidate) ? `${candidate.column} (block if the date has passed)` : candidate.column);
  const options = candidates.map((candidate, index) => [index, describe(candidate)]);
  const select = choice(questionsBox(), "Which column says who has left?", [...options, [NONE, "None of these"]]);
  const valuesBox = message("div", "pair", "");
  valuesBox.hidden = true;
  questionsBox().append(valuesBox);

  select.onchange = () => {
    const chosen = candidates[select.value];
    const values = chosen && !isDate(chosen) ? chosen.values : [];
    valuesBox.replaceChildren();
    valuesBox.hidden = values.length === 0;
    for (const value of values) {
      const meanings = [["active", "keeps access"], ["leaving", "has left"]];
      choice(valuesBox, value ? `"${value}"` : "An empty cell", meanings).dataset.value = value;
    }
  };

  answers.push((request) => {
    const chosen = candidates[select.value];
    if (!chosen) {
      request.ignore_columns.push(...candidates.map(({ column }) => column));
    } else if (isDate(chosen)) {
      request.leaving_date_columns.push(chosen.column);
    } else {
      // A table has one status column, so this choice replaces an earlier one.
      if (request.status_column) request.ignore_columns.push(request.status_column);
      Object.assign(request, { status_column: chosen.column, active: [], leaving: [] });
      for (const meaning of $$("select", valuesBox)) request[meaning.value].push(meaning.dataset.value);
    }
  });
}

let lastId = 0;

/** Adds a list to `parent` in which nothing is chosen. `options` are pairs of a value and a text. */
function choice(parent, text, options) {
  const id = `staff-answer-${++lastId}`;
  const select = Object.assign(document.createElement("select"), { id, required: true });
  select.append(new Option("Choose", ""), ...options.map(([value, label]) => new Option(label, value)));
  const field = message("div", "field", "");
  field.append(Object.assign(document.createElement("label"), { htmlFor: id, textContent: text }), select);
  parent.append(field);
  return select;
}
