import{a,b,c}from"./chunk-ACRNIJIL.js";import"./chunk-HTCYDS7Q.js";export{a as checkEvidence,b as evidenceHtml,c as evidenceKey};
