import { StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { ConsolePage } from "./console-page.tsx";

const root = document.getElementById("root");
if (root !== null) {
  createRoot(root).render(
    <StrictMode>
      <ConsolePage />
    </StrictMode>,
  );
}
